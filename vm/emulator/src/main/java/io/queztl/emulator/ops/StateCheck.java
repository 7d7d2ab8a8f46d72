package io.queztl.emulator.ops;

import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.cpu.CpuidTable;
import io.queztl.emulator.cpu.Flags;
import io.queztl.emulator.cpu.Msrs;
import io.queztl.machine.cpu.CpuIdentity;
import io.queztl.machine.cpu.CpuModel;
import io.queztl.machine.cpu.CpuState;
import io.queztl.machine.cpu.CpuTrait;
import io.queztl.machine.cpu.CpuidLeaf;
import io.queztl.machine.cpu.EventInFlight;
import io.queztl.machine.cpu.Feature;
import io.queztl.machine.cpu.Feature.Register;
import io.queztl.machine.cpu.SegmentRegisters;
import io.queztl.machine.cpu.SegmentState;
import io.queztl.machine.cpu.XsaveLayout;
import java.nio.ByteBuffer;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;

/**
 * Whether a saved state is one that a CPU of this model can be in. What comes out of a file must
 * not bring the CPU where no guest could.
 */
public final class StateCheck {
    private static final long PE = 1, PG = 1L << 31, PAE = 1 << 5;
    private static final long LME = 1 << 8, LMA = 1 << 10;
    private static final int ATTRIBUTES = 0xf0ff;
    private static final int MAX_LEAVES = 256;
    private static final int OSXSAVE = 1 << 27;

    /** CPUID with all that is implemented. */
    private static final CpuidTable OWN =
            new CpuidTable(
                    new CpuModel(
                                    "all",
                                    CpuidTable.ofAll().features(),
                                    CpuIdentity.SOFTWARE.withTraits(EnumSet.allOf(CpuTrait.class)))
                            .cpuid(0, 2, Msrs.TSC_HERTZ));

    private StateCheck() {}

    /**
     * Looks at all of it, and changes nothing.
     *
     * @param cpuid that of the state
     * @throws IllegalArgumentException if the CPU cannot be in this state
     */
    public static void check(CpuidTable cpuid, CpuState s) {
        cpuid(cpuid);
        control(cpuid.features(), s);
        segments(s.segments());
        events(s.events());
        require(TimeStamp.possible(s.tsc().hertz()), "frequency of the TSC", s.tsc().hertz());
        require(s.tsc().clock() >= 0, "time of the TSC", s.tsc().clock());
        vectors(cpuid.features(), s.xsave().buffer());
    }

    private static void cpuid(CpuidTable cpuid) {
        List<CpuidLeaf> leaves = cpuid.leaves();
        require(leaves.size() <= MAX_LEAVES, "number of CPUID leaves", leaves.size());
        for (CpuidLeaf leaf : leaves) {
            CpuidLeaf own = OWN.find(leaf.leaf(), leaf.subleaf());
            for (int register = Register.EAX; register <= Register.EDX; register++) {
                int lacking = leaf.result(register) & ~(own == null ? 0 : own.result(register));
                if (leaf.leaf() == 1 && register == Register.ECX) {
                    lacking &= ~OSXSAVE;
                }
                if (lacking != 0 && promises(leaf.leaf(), leaf.subleaf(), register)) {
                    throw new IllegalArgumentException(
                            "CPUID leaf 0x%x has bits 0x%x, which this CPU does not support"
                                    .formatted(leaf.leaf(), lacking));
                }
            }
        }
        // XSAVE areas in guest memory have the layout that was reported to the guest.
        for (int n = 2; n < Long.SIZE; n++) {
            CpuidLeaf component = cpuid.find(0xd, n);
            boolean same = component == null || component.equals(OWN.find(0xd, n));
            require(same, "CPUID of state component", n);
        }
        CpuidLeaf widths = cpuid.find(0x8000_0008, 0);
        int bits = widths == null ? 0 : widths.eax() & 0xff;
        require(bits <= CpuModel.PHYSICAL_BITS, "CPUID's width of addresses", bits);
    }

    /**
     * Whether each bit in a result of CPUID says that the CPU does something, and not what it looks
     * like.
     */
    private static boolean promises(int leaf, int subleaf, int register) {
        return switch (leaf) {
            case 1, 0x8000_0001 -> register >= Register.ECX;
            case 7 -> subleaf != 0 || register != Register.EAX;
            case 0xd ->
                    subleaf == 1
                            ? register != Register.EBX
                            : subleaf == 0
                                    && (register == Register.EAX || register == Register.EDX);
            case 0x4000_0001, 0x8000_0021 -> register == Register.EAX;
            case 0x8000_0008 -> register == Register.EBX;
            default -> false;
        };
    }

    /** Whether the guest of a hypervisor can have these control registers. */
    public static boolean isPossible(Cpu c, long cr0, long cr3, long cr4, long efer) {
        return !ControlRegisters.refuses(c, 0, cr0)
                && !ControlRegisters.refuses(c, 4, cr4)
                && cr3 >>> CpuModel.PHYSICAL_BITS == 0
                && ((efer & LMA) == 0 || (cr4 & PAE) != 0)
                && (efer & ~MsrAccess.eferWritable(c.cpuid.features())) == 0;
    }

    private static void control(Set<Feature> features, CpuState s) {
        var r = s.control();
        boolean paging = (r.cr0() & PG) != 0;
        boolean longMode = (r.efer() & LMA) != 0;
        boolean cr0 = r.cr0() >>> 32 == 0 && (!paging || (r.cr0() & PE) != 0);
        require(cr0, "CR0", r.cr0());
        require(r.cr3() >>> CpuModel.PHYSICAL_BITS == 0, "CR3", r.cr3());
        long cr4 = ControlRegisters.cr4Writable(features);
        require((r.cr4() & ~cr4) == 0 && (!longMode || (r.cr4() & PAE) != 0), "CR4", r.cr4());
        require((r.cr8() & ~15L) == 0, "CR8", r.cr8());
        boolean efer = (r.efer() & ~MsrAccess.eferWritable(features)) == 0;
        require(efer && longMode == (paging && (r.efer() & LME) != 0), "EFER", r.efer());
        require(ControlRegisters.validXcr0(features, r.xcr0()), "XCR0", r.xcr0());
        require(!longMode || (s.rflags() & Flags.VM) == 0, "RFLAGS", s.rflags());
    }

    private static void segments(SegmentRegisters s) {
        segment("ES", s.es());
        segment("CS", s.cs());
        segment("SS", s.ss());
        segment("DS", s.ds());
        segment("FS", s.fs());
        segment("GS", s.gs());
        segment("LDTR", s.ldtr());
        segment("TR", s.tr());
        require(s.gdt().limit() >>> 16 == 0, "limit of the GDT", s.gdt().limit());
        require(s.idt().limit() >>> 16 == 0, "limit of the IDT", s.idt().limit());
    }

    private static void segment(String name, SegmentState s) {
        require(s.selector() >>> 16 == 0, name, s.selector());
        require((s.attributes() & ~ATTRIBUTES) == 0, "attributes of " + name, s.attributes());
    }

    private static void events(CpuState.Events e) {
        require(e.startupVector() >= -1 && e.startupVector() < 256, "SIPI", e.startupVector());
        EventInFlight f = e.inFlight();
        int vectors = f.kind() == EventInFlight.Kind.EXCEPTION ? 32 : 256;
        require(f.vector() >= 0 && f.vector() < vectors, "vector in flight", f.vector());
        require(f.conditions() >>> 16 == 0, "conditions of #DB", f.conditions());
    }

    private static void vectors(Set<Feature> features, ByteBuffer image) {
        boolean header = image.limit() >= XsaveLayout.EXTENDED;
        require(header, "size of the XSAVE image", image.limit());
        long components = image.getLong(XsaveLayout.HEADER) & XsaveLayout.components(features);
        boolean whole = image.limit() >= XsaveLayout.standardSize(components);
        require(whole, "size of the XSAVE image", image.limit());
    }

    private static void require(boolean possible, String what, long value) {
        if (!possible) {
            throw new IllegalArgumentException("%s cannot be 0x%x".formatted(what, value));
        }
    }
}
