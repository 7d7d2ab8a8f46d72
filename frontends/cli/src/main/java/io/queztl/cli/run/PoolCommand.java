package io.queztl.cli.run;

import io.queztl.api.spec.ImageReference;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.Volume;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.base.process.HostIo;
import io.queztl.base.process.Progress;
import io.queztl.guests.oci.ImageStore;
import io.queztl.node.SpecResolver;
import io.queztl.runner.ExitStatus;
import io.queztl.runner.pool.PoolWorker;
import io.queztl.store.pool.Pool;
import io.queztl.store.pool.PoolKey;
import io.queztl.vmm.config.MemorySize;
import io.queztl.vmm.config.VmConfig;
import java.io.IOException;
import java.io.PrintStream;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code queztl pool}: creates, lists and removes pools of waiting runners. */
@Command(
        name = "pool",
        description = {
            "Keeps booted VMs of an image waiting in the background, each in its"
                    + " own process. A later 'queztl run IMAGE' takes one, and the pool"
                    + " replaces it.",
            "With --any the pool holds only warm processes, which speed up the"
                    + " start of any VM.",
            "'queztl pool rm IMAGE' removes a pool."
        },
        mixinStandardHelpOptions = true)
public final class PoolCommand implements Callable<Integer> {
    private final Home home;
    private final HostIo io;

    @Parameters(
            index = "0",
            arity = "0..1",
            paramLabel = "IMAGE",
            description = "an OCI image, such as alpine:3.20")
    private @Nullable String image;

    @Option(
            names = "--any",
            description = "keep processes without a VM, for any 'queztl run' or 'queztl restore'")
    private boolean any;

    @Option(
            names = "-n",
            paramLabel = "N",
            description = "the size of the pool (default: ${DEFAULT-VALUE})")
    private int size = 1;

    @Option(
            names = {"-c", "--cpus"},
            paramLabel = "N",
            description = "for runs with this number of vCPUs (default: ${DEFAULT-VALUE})")
    private int cpus = 1;

    @Option(
            names = {"-m", "--memory"},
            paramLabel = "SIZE",
            description = "for runs with this much RAM (default: 512M)")
    private String memory = MemorySize.format(VmConfig.DEFAULT_MEMORY);

    @Option(
            names = {"-v", "--volume"},
            paramLabel = "FOLDER:/PATH[:ro]",
            description = "for runs with this volume; repeatable")
    private List<String> folders = new ArrayList<>();

    private PoolCommand(Home home, HostIo io) {
        this.home = home;
        this.io = io;
    }

    /** Returns the command with its subcommands. */
    public static CommandLine line(Home home, HostIo io) {
        return new CommandLine(new PoolCommand(home, io))
                .addSubcommand(new Ls(home, io))
                .addSubcommand(new Rm(home, io));
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        String usual = MemorySize.format(VmConfig.DEFAULT_MEMORY);
        if (any && (image != null || cpus != 1 || !memory.equals(usual) || !folders.isEmpty())) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "--any is for VMs of all kinds; leave IMAGE, -c, -m and -v out.");
        }
        if (image == null && !any) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "no image is named; 'queztl pool IMAGE -n 3' keeps three VMs ready,"
                            + " and 'queztl pool ls' lists the pools.");
        }
        if (size < 1 || size > Pool.MOST) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "-n takes 1 to %d; 'queztl pool rm %s' removes the pool."
                            .formatted(Pool.MOST, any ? "--any" : image));
        }
        Progress progress = new Progress(io);
        if (image != null) {
            new ImageStore(CacheFolder.of(home), home, progress)
                    .obtain(ImageReference.parse(image));
        }
        Pool.keep(home, image == null ? PoolKey.anyVm() : vm(image), size, progress);
        Progress.end();
        return ExitStatus.OK;
    }

    private VmSpec vm(String image) {
        FileAsImage.refuse(image);
        List<Volume> volumes = new SpecResolver(home).volumes(folders);
        return PoolKey.vm(
                image,
                cpus,
                MemorySize.parse(memory),
                Volume.shares(volumes),
                Volume.paths(volumes));
    }

    /** Returns the work of this process if it is a pool worker; else null. */
    public static @Nullable Callable<Integer> worker(Home home) {
        Pool pool = Pool.here(home);
        return pool == null
                ? null
                : () -> PoolWorker.serve(home, pool, arguments -> parse(home, arguments));
    }

    private static @Nullable VmSpec parse(Home home, String... arguments) {
        VmSpec run = QuickRun.read(arguments);
        RestoreRun restore = run == null ? QuickRun.readRestore(arguments) : null;
        return restore == null || restore.detached() ? run : restore.foregroundSpec(home);
    }

    /** {@code queztl pool ls}. */
    @Command(name = "ls", description = "Lists pools.", mixinStandardHelpOptions = true)
    static final class Ls implements Callable<Integer> {
        private static final String FORMAT = "%-32s %5s %5s %8s %6s %s%n";

        private final Home home;

        private final HostIo io;

        @Option(names = "--json", description = "one JSON array instead of a table")
        private boolean json;

        Ls(Home home, HostIo io) {
            this.home = home;
            this.io = io;
        }

        @Override
        public Integer call() {
            PrintStream out = io.lines();
            List<Pool.State> pools = Pool.list(home);
            if (json) {
                List<Map<String, @Nullable Object>> all = new ArrayList<>();
                for (Pool.State each : pools) {
                    Map<String, @Nullable Object> fields = new LinkedHashMap<>();
                    fields.put("image", each.image());
                    fields.put("ready", each.ready());
                    fields.put("wanted", each.wanted());
                    fields.put("memoryBytes", each.vm().memoryBytes());
                    fields.put("cpus", each.vm().cpus());
                    fields.put("volumes", each.volumes());
                    all.add(fields);
                }
                out.println(Json.write(all));
                return ExitStatus.OK;
            }
            out.printf(FORMAT, "IMAGE", "READY", "OF", "MEMORY", "CPUS", "VOLUMES");
            for (Pool.State each : pools) {
                out.printf(
                        FORMAT,
                        each.image() == null ? "--any" : each.image(),
                        each.ready(),
                        each.wanted(),
                        MemorySize.format(each.vm().memoryBytes()),
                        each.vm().cpus(),
                        String.join(" ", each.volumes()));
            }
            return ExitStatus.OK;
        }
    }

    /** {@code queztl pool rm}. */
    @Command(
            name = "rm",
            description = "Removes the pools of an image. VMs that a run has taken keep running.",
            mixinStandardHelpOptions = true)
    static final class Rm implements Callable<Integer> {
        private final Home home;
        private final HostIo io;

        @Parameters(paramLabel = "IMAGE", arity = "0..*", description = "the images")
        private List<String> images = List.of();

        @Option(names = "--any", description = "the pool of processes without a VM")
        private boolean any;

        Rm(Home home, HostIo io) {
            this.home = home;
            this.io = io;
        }

        @Override
        public Integer call() {
            int status = ExitStatus.OK;
            if (any && !Pool.remove(home, null)) {
                status = io.fail(ErrorCode.NOT_FOUND, "there is no pool '--any'.");
            }
            if (!any && images.isEmpty()) {
                throw new CommandException(
                        ErrorCode.INVALID_ARGUMENT,
                        "no image is named; 'queztl pool ls' lists the pools.");
            }
            for (String image : images) {
                if (!Pool.remove(home, image)) {
                    status =
                            io.fail(
                                    ErrorCode.NOT_FOUND,
                                    "there is no pool of '%s'; see 'queztl pool ls'."
                                            .formatted(image));
                }
            }
            return status;
        }
    }
}
