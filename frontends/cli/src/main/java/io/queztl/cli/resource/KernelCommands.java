package io.queztl.cli.resource;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.base.process.Progress;
import io.queztl.cli.common.CommandGroup;
import io.queztl.cli.common.ListCommand;
import io.queztl.cli.common.RemoveCommand;
import io.queztl.guests.kernel.Fragment;
import io.queztl.guests.kernel.KernelBuild;
import io.queztl.guests.kernel.KernelStore;
import io.queztl.guests.kernel.OwnKernel;
import io.queztl.runner.ExitStatus;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code queztl kernel} and its subcommands: kernels for guests that have none of their own. */
@Command(
        name = "kernel",
        description = {
            "Builds and selects the kernel for the stock guest, OCI images and Debian."
                    + " A kernel built here boots twice as fast as Debian's stock kernel.",
        },
        mixinStandardHelpOptions = true,
        synopsisSubcommandLabel = "COMMAND")
public final class KernelCommands extends CommandGroup {
    private static final String IN_USE = "guests boot %s now%s%n";

    private KernelCommands() {}

    /** The command with its subcommands. */
    public static CommandLine line(HostIo io, Home home) {
        return new CommandLine(new KernelCommands())
                .addSubcommand(new Build(io, home))
                .addSubcommand(new Ls(io, home))
                .addSubcommand(new Use(io, home))
                .addSubcommand(new Config(io, home))
                .addSubcommand(new Rm(io, home));
    }

    /** Builds a kernel. */
    @Command(
            name = "build",
            description = {
                "Builds a kernel with only the features that guests of Queztl can use; guests boot"
                        + " it from then on. The build takes minutes to an hour, and 2 GB in"
                        + " ~/.cache/queztl. If it is interrupted, the same command resumes it.",
                "%nThe configuration consists of fragments; the default ones are 'base', 'virtio' and"
                        + " 'containers'.%n",
            },
            mixinStandardHelpOptions = true)
    static final class Build implements Callable<Integer> {
        private final HostIo io;
        private final Home home;

        @Option(
                names = "--fragment",
                paramLabel = "NAME",
                description = {
                    "add a fragment: ${COMPLETION-CANDIDATES};",
                    "'tiny' replaces 'containers'"
                })
        private Set<Fragment> fragments = new LinkedHashSet<>();

        @Option(
                names = "--config",
                paramLabel = "FILE",
                description =
                        "your own configuration, instead of all fragments; with --fragment, in addition to them")
        private @Nullable Path config;

        @Option(
                names = "--source",
                paramLabel = "FOLDER",
                description =
                        "the Linux source tree (default: Debian's, downloaded with this host's apt)")
        private @Nullable Path source;

        @Option(
                names = "--name",
                paramLabel = "NAME",
                description = "the name of the kernel (default: its version and fragments)")
        private @Nullable String name;

        @Option(
                names = {"-j", "--jobs"},
                paramLabel = "N",
                description = "number of parallel compiler jobs (default: one per CPU)")
        private int jobs = Runtime.getRuntime().availableProcessors();

        @Option(
                names = "--install-tools",
                description = "install the missing compiler and tools with apt; needs root")
        private boolean installTools;

        @Option(
                names = "--keep",
                description = "keep Debian's source and object files, to speed up the next build")
        private boolean keep;

        @Option(
                names = "--no-use",
                description = "do not select the new kernel; see 'queztl kernel use'")
        private boolean unused;

        Build(HostIo io, Home home) {
            this.io = io;
            this.home = home;
        }

        @Override
        public Integer call() throws IOException {
            if (jobs < 1) {
                throw new CommandException(
                        ErrorCode.INVALID_ARGUMENT,
                        "--jobs must be at least 1, not %d.".formatted(jobs));
            }
            KernelBuild.Request order =
                    new KernelBuild.Request(
                            name, fragments, config, source, jobs, installTools, keep);
            OwnKernel kernel =
                    new KernelBuild(
                                    order,
                                    CacheFolder.of(home),
                                    KernelStore.of(home),
                                    home,
                                    new Progress(io))
                            .run();
            Progress.end();
            if (unused) {
                io.lines().println(kernel.name());
            } else {
                KernelStore.of(home).choose(kernel.name());
                io.lines()
                        .printf(IN_USE, kernel.name(), "; 'queztl kernel use stock' switches back");
            }
            return ExitStatus.OK;
        }
    }

    /** Lists kernels. */
    @Command(
            name = "ls",
            description = "Lists kernels; a star marks the one that guests boot.",
            mixinStandardHelpOptions = true)
    static final class Ls extends ListCommand {
        private static final String FORMAT = "%-1s %-30s %-30s %8s";

        private final Home home;

        Ls(HostIo io, Home home) {
            super(io);
            this.home = home;
        }

        /** The stock kernel is in the table only: {@code rm} does not accept it. */
        @Override
        protected List<String> heading() {
            boolean used = KernelStore.of(home).chosen().equals(KernelStore.STOCK);
            return List.of(
                    FORMAT.formatted("", "NAME", "RELEASE", "SIZE"),
                    FORMAT.formatted(used ? "*" : "", KernelStore.STOCK, "Debian's", ""));
        }

        @Override
        protected List<Row> rows() {
            KernelStore store = KernelStore.of(home);
            String chosen = store.chosen();
            List<Row> rows = new ArrayList<>();
            for (OwnKernel kernel : store.all()) {
                rows.add(row(kernel, kernel.name().equals(chosen)));
            }
            for (String name : store.damaged()) {
                Map<String, String> json =
                        Map.of("name", name, "damaged", "its files are missing or cannot be read");
                rows.add(new Row(name, json, FORMAT.formatted("", name, "damaged", "")));
            }
            return rows;
        }

        private static Row row(OwnKernel kernel, boolean used) {
            long bytes = kernel.kernel().toFile().length();
            Map<String, Object> json = new LinkedHashMap<>();
            json.put("name", kernel.name());
            json.put("release", kernel.release());
            json.put("used", used);
            json.put("file", kernel.kernel().toString());
            json.put("bytes", bytes);
            String line =
                    FORMAT.formatted(
                            used ? "*" : "",
                            kernel.name(),
                            kernel.release(),
                            (bytes >> 20) + " MiB");
            return new Row(kernel.name(), json, line);
        }
    }

    /** Selects a kernel. */
    @Command(
            name = "use",
            description = {
                "Selects the kernel for the stock guest, OCI images and Debian.",
                "'queztl run --kernel NAME' selects it for one VM."
            },
            mixinStandardHelpOptions = true)
    static final class Use implements Callable<Integer> {
        private final HostIo io;
        private final Home home;

        @Parameters(
                paramLabel = "KERNEL",
                description =
                        "a name from 'queztl kernel ls'; 'stock' for Debian's; or a kernel file that"
                                + " has all drivers built in, which is copied")
        private String kernel = "";

        Use(HostIo io, Home home) {
            this.io = io;
            this.home = home;
        }

        @Override
        public Integer call() {
            String name = kernel;
            if (!KernelStore.of(home).knows(name) && Files.isRegularFile(Path.of(kernel))) {
                name = KernelStore.of(home).add(Path.of(kernel)).name();
            }
            KernelStore.of(home).choose(name);
            io.lines()
                    .printf(IN_USE, name.equals(KernelStore.STOCK) ? "Debian's kernel" : name, "");
            return ExitStatus.OK;
        }
    }

    /** Prints a configuration. */
    @Command(
            name = "config",
            description = {
                "Prints a kernel's configuration; without NAME, the options that 'queztl kernel build' would set.",
                "Edit the output, and pass it to 'queztl kernel build --config FILE'."
            },
            mixinStandardHelpOptions = true)
    static final class Config implements Callable<Integer> {
        private final HostIo io;
        private final Home home;

        @Parameters(
                arity = "0..1",
                paramLabel = "NAME",
                description = "a name from 'queztl kernel ls'")
        private @Nullable String name;

        @Option(
                names = "--fragment",
                paramLabel = "NAME",
                description = "as for 'queztl kernel build'")
        private Set<Fragment> fragments = new LinkedHashSet<>();

        @Option(
                names = "--sizes",
                description = "print the bytes that each option adds to kernel NAME instead")
        private boolean sizes;

        Config(HostIo io, Home home) {
            this.io = io;
            this.home = home;
        }

        @Override
        public Integer call() throws IOException {
            if (name == null) {
                if (sizes) {
                    throw new CommandException(
                            ErrorCode.INVALID_ARGUMENT,
                            "--sizes needs the NAME of a kernel that was built here.");
                }
                for (Fragment fragment : Fragment.with(fragments)) {
                    io.out().write(fragment.text().getBytes(StandardCharsets.UTF_8));
                    io.out().write('\n');
                }
                return ExitStatus.OK;
            }
            OwnKernel found = KernelStore.of(home).get(name);
            Path file = sizes ? found.sizes() : found.config();
            if (Files.notExists(file)) {
                throw new CommandException(
                        ErrorCode.BAD_KERNEL,
                        "the configuration of kernel '%s' is unknown: it was not built here."
                                .formatted(name));
            }
            io.out().write(Files.readAllBytes(file));
            return ExitStatus.OK;
        }
    }

    /** Deletes kernels. */
    @Command(
            name = "rm",
            description = "Deletes kernels; running VMs are not affected.",
            mixinStandardHelpOptions = true)
    static final class Rm extends RemoveCommand {
        private final Home home;

        Rm(HostIo io, Home home) {
            super(io);
            this.home = home;
        }

        @Override
        protected @Nullable String remove(String name) {
            KernelStore.of(home).remove(name);
            return null;
        }
    }
}
