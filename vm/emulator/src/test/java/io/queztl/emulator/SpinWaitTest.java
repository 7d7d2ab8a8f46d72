package io.queztl.emulator;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.emulator.cpu.Cpu;
import io.queztl.machine.cpu.VcpuExit;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(600)
class SpinWaitTest {
    /** again: pause; cmp byte [6000], 0; je again; hlt. */
    private static final String SPIN = "f3 90 80 3e 00 60 00 74 f7 f4";

    /** mov dx, 20000; again: pause; dec dx; jnz again; hlt. */
    private static final String SPIN_20000 = "ba 20 4e f3 90 4a 75 fb f4";

    /** mov dx, 2000; again: pause; mov cx, 1000; dec cx; jnz -1; dec dx; jnz again; hlt. */
    private static final String WORK_2000 = "ba d0 07 f3 90 b9 e8 03 49 75 fd 4a 75 f5 f4";

    @Test
    void spinning_beyondAWhile_sleeps() {
        try (TestVcpus vm = new TestVcpus(2)) {
            vm.code(0, 0x1000, SPIN_20000);
            long start = System.nanoTime();
            assertThat(vm.vcpus.getFirst().run()).isInstanceOf(VcpuExit.Halted.class);
            // 50 µs for each 128 of them but the first 2,560.
            assertThat(System.nanoTime() - start).isGreaterThan((20_000 - 2560) / 128 * 50_000L);
        }
    }

    @Test
    void pause_betweenWork_doesNotSleep() {
        try (TestVcpus vm = new TestVcpus(2)) {
            vm.code(0, 0x1000, WORK_2000);
            assertThat(vm.vcpus.getFirst().run()).isInstanceOf(VcpuExit.Halted.class);
            assertThat(vm.cpus.getFirst().pauses).isEqualTo(1);
        }
    }

    @Test
    void kick_endsASpinningVcpu() throws Exception {
        try (TestVcpus vm = new TestVcpus(2)) {
            vm.code(0, 0x1000, SPIN);
            SoftwareVcpu vcpu = vm.vcpus.getFirst();
            for (int k = 0; k < 100; k++) {
                CompletableFuture<VcpuExit> exit = CompletableFuture.supplyAsync(vcpu::run);
                TimeUnit.MILLISECONDS.sleep(1);
                vcpu.kick();
                assertThat(exit.get()).isInstanceOf(VcpuExit.Kicked.class);
            }
        }
    }

    @Test
    void section_doesNotWaitForASleeper() throws Exception {
        try (TestVcpus vm = new TestVcpus(2)) {
            vm.code(0, 0x1000, SPIN);
            CompletableFuture<VcpuExit> exit =
                    CompletableFuture.supplyAsync(vm.vcpus.getFirst()::run);
            // mov cx, 5000; again: lock inc dword [3ffe]; loop again; mov byte [6000], 1; hlt
            vm.code(1, 0x2000, "b9 88 13 f0 66 ff 06 fe 3f e2 f8 c6 06 00 60 01 f4");
            assertThat(vm.vcpus.get(1).run()).isInstanceOf(VcpuExit.Halted.class);
            assertThat(exit.get()).isInstanceOf(VcpuExit.Halted.class);
            assertThat(vm.memory.read16(0x3ffe)).isEqualTo(5000);
            assertThat(vm.cpus.get(1).r[Cpu.RCX]).isZero();
        }
    }
}
