package io.queztl.machine.cpu;

import static io.queztl.machine.cpu.Feature.Register.EAX;
import static io.queztl.machine.cpu.Feature.Register.EBX;
import static io.queztl.machine.cpu.Feature.Register.ECX;
import static io.queztl.machine.cpu.Feature.Register.EDX;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;

/**
 * Which CPU a guest sees, apart from its instructions. Under KVM it is the host's, except in a
 * {@link CpuLevel}, since a kernel chooses its mitigations and its hypercall instruction by it.
 *
 * @param vendor the twelve characters of CPUID leaf 0
 * @param signature family, model and stepping
 * @param physicalBits the width of a physical address
 * @param traits its speculation controls, and the flaws that it does not have
 * @param caches from the first level on
 * @param kicks whether the guest may wake a vCPU by a hypercall (KVM_FEATURE_PV_UNHALT)
 */
public record CpuIdentity(
        String vendor,
        int signature,
        int physicalBits,
        Set<CpuTrait> traits,
        List<Cache> caches,
        boolean kicks) {
    /** The vendors that the software CPU can present. */
    public static final String AMD = "AuthenticAMD", INTEL = "GenuineIntel";

    /** The narrowest physical address of a 64-bit CPU. */
    public static final int MIN_PHYSICAL_BITS = 36;

    private static final int VENDOR_BYTES = 12;
    private static final int MAX_CACHES = 8;

    /** KVM_FEATURE_PV_UNHALT, which the portable CPU models lack. */
    public static final int PV_UNHALT = 1 << 7;

    private static final List<Cache> DEFAULT_CACHES =
            List.of(
                    Cache.of(1, 1, 32, 8),
                    Cache.of(2, 1, 32, 8),
                    Cache.of(3, 2, 1024, 8),
                    Cache.of(3, 3, 16384, 16));

    /**
     * The software CPU's: AMD's family 0x1A, a generation without Meltdown and its kin, so that
     * kernels do not pay for mitigations.
     */
    public static final CpuIdentity SOFTWARE =
            new CpuIdentity(
                    AMD,
                    0x00b0_0f21,
                    CpuModel.PHYSICAL_BITS,
                    EnumSet.of(
                            CpuTrait.XSAVEERPTR,
                            CpuTrait.WBNOINVD,
                            CpuTrait.AMD_SSB_NO,
                            CpuTrait.BTC_NO,
                            CpuTrait.LFENCE_RDTSC,
                            CpuTrait.NULL_SEL_CLR_BASE,
                            CpuTrait.AUTOIBRS,
                            CpuTrait.SRSO_NO),
                    DEFAULT_CACHES,
                    true);

    /** The software CPU's with {@code vendor=intel}: an Ice Lake server without its flaws. */
    public static final CpuIdentity SOFTWARE_INTEL =
            new CpuIdentity(
                    INTEL,
                    0x0006_06a6,
                    CpuModel.PHYSICAL_BITS,
                    EnumSet.of(
                            CpuTrait.MD_CLEAR,
                            CpuTrait.SPEC_CTRL,
                            CpuTrait.STIBP,
                            CpuTrait.FLUSH_L1D,
                            CpuTrait.ARCH_CAPABILITIES,
                            CpuTrait.SSBD,
                            CpuTrait.RDCL_NO,
                            CpuTrait.IBRS_ALL,
                            CpuTrait.SSB_NO,
                            CpuTrait.MDS_NO,
                            CpuTrait.PSCHANGE_MC_NO,
                            CpuTrait.TAA_NO,
                            CpuTrait.SBDR_SSDP_NO,
                            CpuTrait.FBSDP_NO,
                            CpuTrait.PSDP_NO,
                            CpuTrait.BHI_NO,
                            CpuTrait.PBRSB_NO,
                            CpuTrait.GDS_NO,
                            CpuTrait.RFDS_NO,
                            CpuTrait.ITS_NO),
                    DEFAULT_CACHES,
                    true);

    /**
     * A cache, as Intel's leaf 4 and AMD's leaf 0x8000001D describe it.
     *
     * @param type 1 for data, 2 for instructions, 3 for both
     * @param geometry EBX: ways, partitions and line size, each less one
     */
    public record Cache(int type, int level, int geometry, int sets) {
        private static final int LINE_BYTES = 64;

        static Cache of(int type, int level, int kib, int ways) {
            return new Cache(
                    type, level, ways - 1 << 22 | LINE_BYTES - 1, kib * 1024 / LINE_BYTES / ways);
        }

        /** Returns the size in KiB. */
        int kib() {
            long ways = (geometry >>> 22) + 1;
            long partitions = (geometry >>> 12 & 0x3ff) + 1;
            return (int) (ways * partitions * ((geometry & 0xfff) + 1) * sets / 1024);
        }
    }

    /** Copies the collections. */
    public CpuIdentity {
        Set<CpuTrait> copy = EnumSet.noneOf(CpuTrait.class);
        copy.addAll(traits);
        traits = Collections.unmodifiableSet(copy);
        caches = List.copyOf(caches);
    }

    /** Returns the identity that a vCPU has shown to its guest. */
    public static CpuIdentity of(CpuState state) {
        return of(state.cpuid(), state.msrs().getOrDefault(CpuTrait.CAPABILITIES_MSR, 0L));
    }

    /**
     * Returns the identity that CPUID reports.
     *
     * @param capabilities IA32_ARCH_CAPABILITIES
     */
    public static CpuIdentity of(List<CpuidLeaf> leaves, long capabilities) {
        String vendor = vendor(leaves);
        int widths = CpuidLeaf.result(leaves, 0x8000_0008, 0, EAX);
        // Nested paging may reach fewer addresses than the CPU has.
        int nested = widths >>> 16 & 0xff;
        return new CpuIdentity(
                vendor.replaceAll("[^ -~]", "?"),
                CpuidLeaf.result(leaves, 1, 0, EAX),
                nested == 0 ? widths & 0xff : nested,
                CpuTrait.of(leaves, capabilities),
                caches(leaves, isAmd(vendor) ? 0x8000_001d : 4),
                (CpuidLeaf.result(leaves, 0x4000_0001, 0, EAX) & PV_UNHALT) != 0);
    }

    private static List<Cache> caches(List<CpuidLeaf> leaves, int leaf) {
        List<Cache> caches = new ArrayList<>();
        for (int n = 0; n < MAX_CACHES; n++) {
            int kind = CpuidLeaf.result(leaves, leaf, n, EAX);
            if ((kind & 0x1f) == 0) {
                break;
            }
            caches.add(
                    new Cache(
                            kind & 0x1f,
                            kind >>> 5 & 7,
                            CpuidLeaf.result(leaves, leaf, n, EBX),
                            CpuidLeaf.result(leaves, leaf, n, ECX) + 1));
        }
        return caches.isEmpty() ? DEFAULT_CACHES : caches;
    }

    private static String vendor(List<CpuidLeaf> leaves) {
        ByteBuffer name = ByteBuffer.allocate(VENDOR_BYTES).order(ByteOrder.LITTLE_ENDIAN);
        for (int register : new int[] {EBX, EDX, ECX}) {
            name.putInt(CpuidLeaf.result(leaves, 0, 0, register));
        }
        return new String(name.array(), StandardCharsets.ISO_8859_1);
    }

    /** As {@link #isAmd()}, for the CPU that has these leaves. */
    public static boolean isAmd(List<CpuidLeaf> leaves) {
        return isAmd(vendor(leaves));
    }

    static boolean isAmd(String vendor) {
        return vendor.equals(AMD) || vendor.equals("HygonGenuine");
    }

    /** Whether the CPU follows AMD's manuals; all others follow Intel's. */
    public boolean isAmd() {
        return isAmd(vendor);
    }

    /** Returns a copy with another width of physical addresses. */
    public CpuIdentity withPhysicalBits(int bits) {
        return new CpuIdentity(vendor, signature, bits, traits, caches, kicks);
    }

    /** Returns a copy with other traits. */
    public CpuIdentity withTraits(Set<CpuTrait> others) {
        return new CpuIdentity(vendor, signature, physicalBits, others, caches, kicks);
    }

    /** Returns a copy whose guests do not wake vCPUs by a hypercall. */
    public CpuIdentity withoutKicks() {
        return new CpuIdentity(vendor, signature, physicalBits, traits, caches, false);
    }

    /** Returns KVM's paravirtual features that depend on the identity. */
    int paravirtualFeatures() {
        return kicks ? PV_UNHALT : 0;
    }
}
