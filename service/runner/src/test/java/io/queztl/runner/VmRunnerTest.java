package io.queztl.runner;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.control.ControlClient;
import io.queztl.api.control.Operation;
import io.queztl.api.control.Operations;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.base.process.HostIo;
import io.queztl.vmm.builder.Outcome;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Runs VMs in this JVM, each with a Home of its own and a kernel of a few instructions. */
@Timeout(120)
class VmRunnerTest {
    private static final String HALT = "f4ebfd";

    /** Writes S5 to PM1a control. */
    private static final String POWER_OFF = "66ba040666b8003466ef" + HALT;

    @TempDir Path folder = Path.of("");

    /** Remembers the name that the guest started under. */
    private static class Started implements RunListener {
        final CompletableFuture<String> name = new CompletableFuture<>();

        @Override
        public void guestStarted(String given, boolean commandFollows) throws IOException {
            name.complete(given);
        }
    }

    private Home home(String name) throws IOException {
        String root = Files.createDirectories(folder.resolve(name)).toString();
        return new Home(
                Map.of(
                        "XDG_RUNTIME_DIR", root,
                        "XDG_DATA_HOME", root + "/data",
                        "XDG_CACHE_HOME", root + "/cache"));
    }

    /** A VM named "vm" whose multiboot kernel is {@code code}, loaded at 1 MiB. */
    private VmSpec spec(String code) throws IOException {
        int magic = 0x1bad_b002;
        int flags = 1 << 16;
        int load = 0x10_0000;
        ByteBuffer image = ByteBuffer.allocate(4096).order(ByteOrder.LITTLE_ENDIAN);
        image.putInt(magic).putInt(flags).putInt(-(magic + flags));
        image.putInt(load).putInt(load).putInt(0).putInt(0).putInt(load + 32);
        image.put(HexFormat.of().parseHex(code));
        Path kernel = Files.write(folder.resolve(code), image.array());
        Guest.Linux linux = new Guest.Linux(null, false, false, false);
        return VmSpec.builder(new Guest.Kernel(kernel, null, null, linux))
                .name("vm")
                .memoryBytes(64 << 20)
                .build();
    }

    private static Outcome run(VmRunner runner) throws IOException, InterruptedException {
        List<Ending> endings = new ArrayList<>();
        assertThat(runner.run(ending -> endings.add(ending) ? 42 : 0)).isEqualTo(42);
        return endings.getFirst().outcome();
    }

    /** Runs a VM that halts, on another thread; returns once its socket is served. */
    private FutureTask<Outcome> start(Home home) throws Exception {
        Started started = new Started();
        VmRunner runner = new VmRunner(home, spec(HALT), HostIo.NONE, started);
        FutureTask<Outcome> task = new FutureTask<>(() -> run(runner));
        Thread.ofPlatform().daemon().start(task);
        assertThat(started.name.get()).isEqualTo("vm");
        return task;
    }

    private static <R extends Record> R ask(Home home, String name, Operation<R> operation) {
        try (ControlClient client = ControlClient.connect(RuntimeFolder.of(home), name)) {
            return Operations.ask(client, operation);
        }
    }

    private static void forceStop(Home home, String name, FutureTask<Outcome> run)
            throws Exception {
        try {
            ask(home, name, new Operation.Stop(true));
        } catch (CommandException e) {
            // The VM may close the connection before its reply is sent.
        }
        assertThat(run.get()).isInstanceOf(Outcome.Stopped.class);
    }

    @Test
    void twoHomes_runVmsOfTheSameNameIndependently() throws Exception {
        Home one = home("1");
        Home two = home("2");
        FutureTask<Outcome> first = start(one);
        FutureTask<Outcome> second = start(two);

        ask(one, "vm", new Operation.Rename("other"));
        assertThat(ask(one, "other", new Operation.Info()).name()).isEqualTo("other");
        forceStop(one, "other", first);

        assertThat(RuntimeFolder.of(one).names()).isEmpty();
        assertThat(ask(two, "vm", new Operation.Info()).name()).isEqualTo("vm");
        forceStop(two, "vm", second);
    }

    @Test
    void nameInUse_isRefusedAndLeavesTheOtherVmReachable() throws Exception {
        Home home = home("1");
        FutureTask<Outcome> first = start(home);
        Started started = new Started();
        VmRunner second = new VmRunner(home, spec(POWER_OFF), HostIo.NONE, started);

        assertThatThrownBy(() -> run(second)).isInstanceOf(CommandException.class);

        assertThat(started.name).isNotDone();
        forceStop(home, "vm", first);
    }

    @Test
    void listenerThatFails_failsTheStartAndFreesTheName() throws Exception {
        Home home = home("1");
        RunListener failing =
                new Started() {
                    @Override
                    public void guestStarted(String name, boolean follows) throws IOException {
                        throw new IOException("No space left on device");
                    }
                };
        VmRunner runner = new VmRunner(home, spec(POWER_OFF), HostIo.NONE, failing);

        assertThatThrownBy(() -> run(runner))
                .isInstanceOfSatisfying(
                        CommandException.class,
                        e -> assertThat(e.code()).isEqualTo(ErrorCode.HOST_FAILURE))
                .hasMessageContaining("VM 'vm'");
        assertThat(RuntimeFolder.of(home).names()).isEmpty();
    }

    @Test
    void rehearsal_runsWithoutASocket() throws Exception {
        Started started = new Started();
        VmRunner runner = new VmRunner(home("1"), spec(POWER_OFF), HostIo.NONE, started);

        assertThat(run(runner.purpose(VmRunner.Purpose.REHEARSAL)))
                .isInstanceOf(Outcome.PoweredOff.class);
        assertThat(started.name).isNotDone();
    }
}
