package io.queztl.cli.snapshot;

import io.queztl.api.control.ControlClient;
import io.queztl.api.control.Operation;
import io.queztl.api.control.Operations;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.base.process.HostIo;
import io.queztl.node.Launcher;
import io.queztl.node.Vms;
import io.queztl.runner.ExitStatus;
import io.queztl.runner.RunEnd;
import io.queztl.runner.StartReport;
import io.queztl.runner.VmRunner;
import io.queztl.store.snapshot.SnapshotManifest;
import io.queztl.store.snapshot.SnapshotStore;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code queztl fork}: copies of a running VM, each a process in the background. */
@Command(
        name = "fork",
        description = {
            "Starts copies of a running VM, which go on from where it is, in the background.",
            "Prints their names, a line each. They share its memory until one of them writes."
        },
        mixinStandardHelpOptions = true)
public final class ForkCommand implements Callable<Integer> {
    /** Tell the process in the background which copy it is. */
    private static final String FOLDER = "queztl.fork.folder";

    private static final String NAME = "queztl.fork.name";

    private static final int MAX_COPIES = 1000;

    private final HostIo io;

    @Parameters(index = "0", paramLabel = "NAME", description = "the VM; 'queztl ps' lists them")
    private String vm = "";

    @Option(
            names = "-n",
            paramLabel = "N",
            description = "how many copies (default: ${DEFAULT-VALUE})")
    private int copies = 1;

    @Option(
            names = "--name",
            paramLabel = "PREFIX",
            description = "what comes before the number in their names (default: the VM's name)")
    private @Nullable String prefix;

    public ForkCommand(HostIo io) {
        this.io = io;
    }

    /** Whether this process is a copy, in the background. */
    public static boolean isCopy() {
        return Launcher.isHere() && System.getProperty(NAME) != null;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        if (isCopy()) {
            return run(Path.of(property(FOLDER)), property(NAME));
        }
        if (copies < 1 || copies > MAX_COPIES) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT, "-n takes 1 to %d copies.".formatted(MAX_COPIES));
        }
        List<String> names = names();
        int[] status = new int[1];
        SnapshotStore.of(Home.current())
                .borrow(
                        "fork",
                        folder -> {
                            save(folder);
                            status[0] = start(folder, names);
                        });
        return status[0];
    }

    private static String property(String name) {
        return Objects.requireNonNull(System.getProperty(name));
    }

    /** The first that are free. */
    private List<String> names() throws IOException {
        List<String> taken = RuntimeFolder.of(Home.current()).names();
        List<String> names = new ArrayList<>();
        for (int number = 1; names.size() < copies; number++) {
            String name = (prefix == null ? vm : prefix) + "-" + number;
            if (!RuntimeFolder.NAME.matcher(name).matches()) {
                throw new CommandException(
                        ErrorCode.INVALID_ARGUMENT,
                        "'%s' is no name for a VM; choose another --name.".formatted(name));
            }
            if (!taken.contains(name)) {
                names.add(name);
            }
        }
        return names;
    }

    private void save(Path folder) {
        try (ControlClient client = Vms.of(Home.current()).connect(vm)) {
            Operations.ask(client, new Operation.Fork(folder.toString()));
        }
    }

    /** Starts as many at a time as the host has CPUs, and reports in the order of their names. */
    private int start(Path folder, List<String> names) throws IOException, InterruptedException {
        int status = ExitStatus.OK;
        ExecutorService starters =
                Executors.newFixedThreadPool(
                        Math.min(names.size(), Runtime.getRuntime().availableProcessors()));
        try {
            List<Future<Started>> all =
                    names.stream().map(name -> starters.submit(() -> start(folder, name))).toList();
            for (Future<Started> each : all) {
                Started started = each.get();
                started.err().writeTo(io.err());
                io.err().flush();
                started.out().writeTo(io.out());
                status = Math.max(status, started.status());
            }
        } catch (ExecutionException e) {
            if (e.getCause() instanceof CommandException known) {
                throw known;
            }
            throw new IOException(e.getCause());
        } finally {
            starters.shutdownNow();
        }
        return status;
    }

    /** What is to be said of a copy, when its turn comes. */
    private record Started(int status, ByteArrayOutputStream out, ByteArrayOutputStream err) {}

    private Started start(Path folder, String name) throws IOException, InterruptedException {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        ByteArrayOutputStream err = new ByteArrayOutputStream();
        PrintStream lines = new PrintStream(err, true, StandardCharsets.UTF_8);
        int status =
                Launcher.start(
                        new HostIo(io.in(), out, lines, null, io.standard()),
                        Map.of(FOLDER, folder.toString(), NAME, name));
        if (status != ExitStatus.OK) {
            lines.println("queztl: the copy '%s' has not started.".formatted(name));
        }
        return new Started(status, out, err);
    }

    /** In the background: runs one. */
    private int run(Path folder, String name) throws IOException, InterruptedException {
        VmSpec spec = SnapshotManifest.read(folder).copied(folder, name);
        HostIo streams = Launcher.streams(io, spec.interactive());
        return new VmRunner(Home.current(), spec, streams, new StartReport(line -> {}, null))
                .run(ending -> RunEnd.status(ending, streams));
    }
}
