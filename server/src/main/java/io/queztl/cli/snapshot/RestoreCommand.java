package io.queztl.cli.snapshot;

import io.queztl.api.VmDefinition;
import io.queztl.api.spec.AcceleratorChoice;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.cli.run.ForegroundRun;
import io.queztl.node.Launcher;
import io.queztl.store.snapshot.SnapshotManifest;
import io.queztl.store.snapshot.SnapshotStore;
import java.io.IOException;
import java.nio.file.Path;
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
public final class RestoreCommand implements Callable<Integer> {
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

    public RestoreCommand(HostIo io) {
        this.io = io;
    }

    /**
     * Reads what is typed most, as {@code QuickRun} does.
     *
     * @return null if the library has to read it
     */
    public static @Nullable RestoreCommand read(HostIo io, String... words) {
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
    public boolean isDetached() {
        return detached;
    }

    /** The VM that goes on. */
    public VmSpec spec() {
        Path folder = SnapshotStore.of(Home.current()).folder(snapshot);
        VmSpec spec = SnapshotManifest.read(folder, Home.current()).restored(folder, name);
        return accelerator == null
                ? spec
                : spec.restoredUnder(AcceleratorChoice.parse(accelerator));
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        VmDefinition vm = VmDefinition.of(spec());
        if (detached) {
            io.lines().println(new Launcher(Home.current()).startTransient(vm, io.err()::println));
            return 0;
        }
        return ForegroundRun.run(Home.current(), vm, io, true);
    }
}
