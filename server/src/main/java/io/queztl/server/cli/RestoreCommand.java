package io.queztl.server.cli;

import io.queztl.server.process.HostIo;
import io.queztl.server.snapshot.SnapshotStore;
import io.queztl.server.vm.AcceleratorChoice;
import io.queztl.server.vm.Background;
import io.queztl.server.vm.Pool;
import io.queztl.server.vm.PoolClient;
import io.queztl.server.vm.Session;
import io.queztl.server.vm.Snapshot;
import io.queztl.server.vm.VmSpec;
import java.io.IOException;
import java.nio.file.Path;
import java.util.OptionalInt;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code queztl restore}: a VM goes on from a snapshot. */
@Command(
        name = "restore",
        description = {
            "Runs a VM that goes on from a snapshot, which stays as it is.",
            "Options and exit status are as with 'queztl run'."
        },
        mixinStandardHelpOptions = true)
final class RestoreCommand implements Callable<Integer> {
    private static final String NAMED = "--name=";

    private final HostIo io;

    @Parameters(
            index = "0",
            paramLabel = "SNAPSHOT",
            description = "as 'queztl snapshot ls' lists it")
    private String snapshot = "";

    @Option(
            names = "--name",
            paramLabel = "NAME",
            description = "what other commands call the VM (default: vm1, vm2 and so on)")
    private @Nullable String name;

    @Option(
            names = "--accel",
            paramLabel = "auto|kvm|software",
            description = "what runs the vCPUs from now on (default: as before)")
    private @Nullable String accelerator;

    @Option(
            names = {"-d", "--detach"},
            description = "run it in the background, and print its name")
    private boolean detached;

    RestoreCommand(HostIo io) {
        this.io = io;
    }

    /**
     * Reads what is typed most, as {@link QuickRun} does.
     *
     * @return null if the library has to read it
     */
    static @Nullable RestoreCommand read(HostIo io, String... words) {
        if (words.length < 2 || !words[0].equals("restore")) {
            return null;
        }
        RestoreCommand command = new RestoreCommand(io);
        for (int i = 1; i < words.length; i++) {
            if (words[i].equals("-d") && !command.detached) {
                command.detached = true;
            } else if (words[i].equals("--name") && command.name == null && i + 1 < words.length) {
                command.name = words[++i];
            } else if (words[i].startsWith(NAMED) && command.name == null) {
                command.name = words[i].substring(NAMED.length());
            } else if (command.snapshot.isEmpty()) {
                command.snapshot = words[i];
            } else {
                return null;
            }
        }
        boolean plain =
                !command.snapshot.isEmpty()
                        && !command.snapshot.startsWith("-")
                        && (command.name == null || !command.name.startsWith("-"));
        return plain ? command : null;
    }

    /** Whether the VM is to run in the background. */
    boolean isDetached() {
        return detached;
    }

    /** The VM that goes on. */
    VmSpec spec() {
        Path folder = SnapshotStore.of(System.getenv()).folder(snapshot);
        VmSpec spec = Snapshot.read(folder).restored(folder, name);
        return accelerator == null
                ? spec
                : spec.restoredUnder(AcceleratorChoice.parse(accelerator));
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        if (detached && !Background.isHere()) {
            OptionalInt pooled =
                    Pool.any() ? Background.fromPool(io, spec(), null) : OptionalInt.empty();
            return pooled.isPresent() ? pooled.getAsInt() : Background.start(io);
        }
        VmSpec spec = spec();
        OptionalInt pooled = Pool.any() ? PoolClient.run(spec, null, io) : OptionalInt.empty();
        if (pooled.isPresent()) {
            return pooled.getAsInt();
        }
        HostIo streams = Background.isHere() ? Background.streams(io, spec.interactive()) : io;
        return new Session(spec, streams, line -> {}).run(ending -> RunEnd.status(ending, streams));
    }
}
