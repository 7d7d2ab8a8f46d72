package io.queztl.e2e.guests;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.e2e.support.TinyKernel;
import io.queztl.emulator.SoftwareAccelerator;
import io.queztl.vmm.builder.MachineBuilder;
import io.queztl.vmm.builder.Outcome;
import io.queztl.vmm.builder.VirtualMachine;
import io.queztl.vmm.config.VmConfig;
import java.nio.file.Path;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A machine that is paused and goes on. */
@Timeout(600)
class PauseTest {
    @TempDir Path folder;

    private VirtualMachine machine(TinyKernel kernel) throws Exception {
        VmConfig config =
                VmConfig.of(kernel.write(folder))
                        .withCpus(2)
                        .withMemory(4 << 20)
                        .withDebugExit(true);
        return new MachineBuilder(config, new SoftwareAccelerator()).build();
    }

    @Test
    void pause_beforeStart_returnsAndStartRuns() throws Exception {
        try (VirtualMachine vm = machine(TinyKernel.POWER_OFF)) {
            vm.pause();
            vm.start();
            assertThat(vm.awaitExit()).isEqualTo(new Outcome.PoweredOff());
        }
    }

    @Test
    void pause_ofALoopingGuest_standsUntilResumed() throws Exception {
        try (VirtualMachine vm = machine(TinyKernel.LOOP)) {
            vm.start();
            vm.pause();
            Number executed = executed(vm);
            TimeUnit.MILLISECONDS.sleep(50);
            assertThat(executed(vm)).isEqualTo(executed);
            vm.resume();
            await("more instructions").until(() -> !executed(vm).equals(executed));
        }
    }

    /** Whoever saves it has seen that its devices stand. */
    @Test
    void start_ofAMachineThatIsBeingSaved_waits() throws Exception {
        try (VirtualMachine vm = machine(TinyKernel.POWER_OFF)) {
            Thread starter = Thread.ofPlatform().unstarted(vm::start);
            vm.keep(
                    folder.resolve("kept"),
                    () -> {
                        starter.start();
                        await("the start waits")
                                .failFast(() -> !starter.isAlive())
                                .until(() -> starter.getState() == Thread.State.WAITING);
                    });
            assertThat(vm.awaitExit()).isEqualTo(new Outcome.PoweredOff());
        }
    }

    private static Number executed(VirtualMachine vm) {
        Map<String, Number> instructions =
                Objects.requireNonNull(vm.statistics().get("instructions"));
        return Objects.requireNonNull(instructions.get("executed"));
    }
}
