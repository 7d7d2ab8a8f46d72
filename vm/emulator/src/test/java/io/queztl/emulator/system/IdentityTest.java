package io.queztl.emulator.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.emulator.ExecutionMode;
import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.cpu.CpuidTable;
import io.queztl.emulator.cpu.StateCodec;
import io.queztl.emulator.ops.MsrAccess;
import io.queztl.machine.cpu.CpuIdentity;
import io.queztl.machine.cpu.CpuState;
import io.queztl.machine.cpu.CpuTrait;
import java.util.EnumSet;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/** A guest that began under KVM continues with its host's vendor and speculation controls. */
class IdentityTest {
    private static final int UD = 6, GP = 13;
    private static final long HIGH_STACK = 0xffff_8000_0000_7000L;

    /** {@code rdmsr; hlt} and {@code wrmsr; hlt} */
    private static final String READ = "0f32f4", WRITE = "0f30f4";

    private static Guest guest(CpuIdentity identity) {
        Guest g = Guest.longMode(ExecutionMode.byDefault());
        CpuState s = StateCodec.save(g.cpu);
        TreeMap<Integer, Long> msrs = new TreeMap<>(s.msrs());
        msrs.put(CpuTrait.CAPABILITIES_MSR, CpuTrait.capabilities(identity.traits()));
        StateCodec.restore(
                g.cpu,
                new CpuState(
                        CpuidTable.max().with(identity).cpuid(0, 1, s.tsc().hertz()),
                        s.general(),
                        s.rip(),
                        s.rflags(),
                        s.segments(),
                        s.control(),
                        s.debug(),
                        s.tsc(),
                        msrs,
                        s.xsave(),
                        s.events()));
        return g;
    }

    /** Returns the vector of the fault, or -1. */
    private static int access(Guest g, String code, int msr, long value) {
        long address = Guest.CODE + (code.equals(READ) ? 0 : 0x100);
        g.code(address, code);
        g.cpu.halted = false;
        g.cpu.rip = address;
        g.cpu.r[Cpu.RCX] = msr & 0xffff_ffffL;
        g.cpu.r[Cpu.RAX] = value & 0xffff_ffffL;
        g.cpu.r[Cpu.RDX] = value >>> 32;
        return g.runToHandler();
    }

    @Test
    void everyTrait_isRestored_andSavedAgain() {
        CpuIdentity all = CpuIdentity.SOFTWARE.withTraits(EnumSet.allOf(CpuTrait.class));
        try (Guest g = guest(all)) {
            for (int msr : new int[] {0x48, 0x49, 0x10b, 0x122, 0xc001_011f}) {
                assertThat(access(g, WRITE, msr, 1)).as("MSR 0x%x", msr).isEqualTo(-1);
            }
            assertThat(access(g, WRITE, CpuTrait.CAPABILITIES_MSR, 0)).isEqualTo(GP);
            assertThat(access(g, READ, 0x49, 0)).isEqualTo(GP);
            CpuState saved = StateCodec.save(g.cpu);
            assertThat(CpuIdentity.of(saved)).isEqualTo(all);
            assertThat(saved.msrs())
                    .containsEntry(0x48, 1L)
                    .containsEntry(0x122, 1L)
                    .containsEntry(0xc001_011f, 1L);
        }
    }

    @Test
    void controlsThatCpuidOmits_fault() {
        try (Guest g = guest(CpuIdentity.SOFTWARE)) {
            for (int msr : new int[] {0x48, 0x49, 0x10a, 0x10b, 0x122, 0xce, 0xc001_011f}) {
                assertThat(access(g, READ, msr, 0)).as("MSR 0x%x", msr).isEqualTo(GP);
                assertThat(access(g, WRITE, msr, 0)).as("MSR 0x%x", msr).isEqualTo(GP);
            }
        }
    }

    @Test
    void sysenterInLongMode_worksOnIntel() {
        try (Guest g = guest(CpuIdentity.SOFTWARE_INTEL)) {
            assertThat(access(g, WRITE, 0x174, Guest.KERNEL_CODE)).isEqualTo(-1);
            assertThat(access(g, WRITE, 0x175, HIGH_STACK)).isEqualTo(-1);
            assertThat(access(g, WRITE, 0x176, Guest.SYSTEM_CALL)).isEqualTo(-1);
            g.code(Guest.USER_CODE, "0f34"); // sysenter
            // mov rdi, rsp; mov ecx, 0x9000; mov edx, 0x2100; sysexitq
            g.code(Guest.SYSTEM_CALL, "4889e7b900900000ba00210000480f35");
            g.code(0x2100, "8ccb4889e5f4"); // mov ebx, cs; mov rbp, rsp; hlt
            g.cpu.halted = false;
            g.cpu.rip = Guest.USER_CODE;
            assertThat(g.runToHandler()).isEqualTo(GP);
            assertThat(g.cpu.r[Cpu.RDI]).isEqualTo(HIGH_STACK);
            assertThat(g.cpu.r[Cpu.RBX]).isEqualTo(Guest.USER_CODE64);
            assertThat(g.cpu.r[Cpu.RBP]).isEqualTo(0x9000);
        }
    }

    @Test
    void sysenterInLongMode_isUndefinedOnAmd() {
        try (Guest g = guest(CpuIdentity.SOFTWARE)) {
            g.code(Guest.CODE, "0f34");
            assertThat(g.runToHandler()).isEqualTo(UD);
        }
    }

    @Test
    void machineCheckBank_answersOnlyAGuestFromKvm() {
        try (Guest g = guest(CpuIdentity.SOFTWARE)) {
            assertThat(access(g, READ, 0x400, 0)).isEqualTo(GP);
            assertThat(access(g, WRITE, 0x403, 0)).isEqualTo(GP);
            TreeMap<Integer, Long> ofKvm = new TreeMap<>(StateCodec.save(g.cpu).msrs());
            ofKvm.remove(0x179);
            MsrAccess.restore(g.cpu, ofKvm);
            assertThat(access(g, READ, 0x401, 0)).isEqualTo(-1);
        }
    }

    @Test
    void apicBase_beyondTheAddressWidth_faults() {
        try (Guest g = guest(CpuIdentity.SOFTWARE.withPhysicalBits(39))) {
            assertThat(access(g, WRITE, 0x1b, 0xfee0_0900L | 1L << 39)).isEqualTo(GP);
            assertThat(access(g, WRITE, 0x1b, 0xfee0_0900L | 1L << 38)).isEqualTo(-1);
        }
    }
}
