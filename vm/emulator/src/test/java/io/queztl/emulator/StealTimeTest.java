package io.queztl.emulator;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.ops.Cpuid;
import io.queztl.machine.cpu.CpuState;
import io.queztl.machine.cpu.Feature;
import io.queztl.machine.cpu.VcpuExit;
import org.junit.jupiter.api.Test;

class StealTimeTest {
    private static final int MSR = 0x4b56_4d03, CODE = 0x1000, PREEMPTED = 0x3010;

    /** mov ecx, MSR; wrmsr. */
    private static final String WRITE = "66 b9 03 4d 56 4b 0f 30 ";

    /** cli; hlt; mov bl, [PREEMPTED]; hlt. */
    private static final String HALT_AND_READ = "fa f4 8a 1e 10 30 f4";

    private static VcpuExit enable(TestVcpus vm, long value) {
        Cpu c = vm.cpus.getFirst();
        c.r[Cpu.RAX] = value & 0xffff_ffffL;
        c.r[Cpu.RDX] = value >>> 32;
        c.r[Cpu.RBX] = -1;
        c.idtLimit = 0;
        vm.code(0, CODE, WRITE + HALT_AND_READ);
        return vm.vcpus.getFirst().run();
    }

    private static boolean isOffered(TestVcpus vm) {
        int[] out = new int[4];
        Cpuid.leaf(vm.cpus.getFirst(), Feature.KVM_STEAL_TIME.leaf, 0, out);
        return (out[0] >> Feature.KVM_STEAL_TIME.bit & 1) != 0;
    }

    @Test
    void feature_isOfferedToSeveralVcpus_butNoSavedStateNeedsIt() {
        try (TestVcpus one = new TestVcpus(1);
                TestVcpus two = new TestVcpus(2)) {
            assertThat(isOffered(one)).isFalse();
            assertThat(isOffered(two)).isTrue();
            assertThat(Feature.of(two.vcpus.getFirst().state().cpuid()))
                    .doesNotContain(Feature.KVM_STEAL_TIME);
        }
    }

    @Test
    void flag_isSetOnlyDuringAHalt_alsoAfterARestore() {
        try (TestVcpus vm = new TestVcpus(2)) {
            SoftwareVcpu vcpu = vm.vcpus.getFirst();
            CpuState fresh = vcpu.state();
            assertThat(enable(vm, 0x3001)).isInstanceOf(VcpuExit.Halted.class);
            assertThat(vm.memory.read8(PREEMPTED)).isOne();
            CpuState saved = vcpu.state();
            assertThat(saved.msrs()).containsEntry(MSR, 0x3001L);
            vcpu.restore(fresh);
            assertThat(vcpu.state().msrs()).doesNotContainKey(MSR);

            vcpu.restore(saved);
            vcpu.unhalt();
            assertThat(vcpu.run()).isInstanceOf(VcpuExit.Halted.class);
            assertThat(vm.cpus.getFirst().r[Cpu.RBX] & 0xff).as("while it ran").isZero();
            assertThat(vm.memory.read8(PREEMPTED)).isOne();
        }
    }

    @Test
    void record_thatIsDisabledOrOutsideRam_isNotWritten() {
        for (long value : new long[] {0x3000, 0x10_0001, Long.MIN_VALUE | 0x3001, -63}) {
            try (TestVcpus vm = new TestVcpus(2)) {
                assertThat(enable(vm, value)).isInstanceOf(VcpuExit.Halted.class);
                assertThat(vm.memory.read8(PREEMPTED)).isZero();
            }
        }
    }

    @Test
    void reservedBits_fault() {
        try (TestVcpus vm = new TestVcpus(2)) {
            assertThat(enable(vm, 0x3021)).isInstanceOf(VcpuExit.Shutdown.class);
        }
    }
}
