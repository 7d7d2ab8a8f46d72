package io.queztl.e2e.snapshots;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.e2e.support.TinyKernel;
import io.queztl.emulator.SoftwareAccelerator;
import io.queztl.vmm.builder.MachineBuilder;
import io.queztl.vmm.builder.Outcome;
import io.queztl.vmm.builder.VirtualMachine;
import io.queztl.vmm.config.VmConfig;
import io.queztl.vmm.snapshot.SavedMachine;
import java.io.ByteArrayOutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Machines are saved, copied and restored as {@code docs/inside/state.md} shows it. */
@Timeout(120)
class JavaApiTest {
    @TempDir Path folder = Path.of("");

    private static void type(VirtualMachine vm, char key) throws Exception {
        await("room in the UART").until(() -> vm.console().receive(new byte[] {(byte) key}) != 0);
        assertThat(vm.awaitExit()).isEqualTo(new Outcome.DebugExit(43));
        vm.flush();
    }

    @Test
    void machine_isSavedForkedAndRestored() throws Exception {
        VmConfig config =
                VmConfig.of(TinyKernel.ECHO_ONCE.write(folder))
                        .withMemory(16 << 20)
                        .withDebugExit(true);
        SoftwareAccelerator accelerator = new SoftwareAccelerator();
        ByteArrayOutputStream first = new ByteArrayOutputStream();
        ByteArrayOutputStream second = new ByteArrayOutputStream();
        ByteArrayOutputStream third = new ByteArrayOutputStream();
        Path saved = folder.resolve("saved");
        Path forked = folder.resolve("forked");
        Path restored = Files.createDirectory(folder.resolve("restored"));

        try (VirtualMachine vm = new MachineBuilder(config, accelerator).console(first).build()) {
            vm.start();
            vm.save(saved); // it runs on
            try (VirtualMachine copy = vm.fork(forked).console(second).build()) {
                copy.start(); // beside the first one
                type(copy, '2');
            }
            type(vm, '1');
        }
        SavedMachine machine = SavedMachine.in(saved);
        MachineBuilder builder = MachineBuilder.restore(machine, config, accelerator, restored);
        try (VirtualMachine vm = builder.console(third).build()) {
            vm.start(); // from where it was saved, as often as you like
            type(vm, '3');
        }

        assertThat(List.of(first, second, third))
                .map(Object::toString)
                .containsExactly("1", "2", "3");
    }
}
