package io.queztl.cli.resource;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.base.process.HostIo;
import io.queztl.base.process.Progress;
import io.queztl.cli.common.CommandGroup;
import io.queztl.cli.common.ListOptions;
import io.queztl.guests.kernel.Fragment;
import io.queztl.guests.kernel.KernelBuild;
import io.queztl.guests.kernel.KernelStore;
import io.queztl.guests.kernel.OwnKernel;
import io.queztl.runner.ExitStatus;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code queztl kernel} and the commands below it: kernels for guests that bring none. */
@Command(
        name = "kernel",
        description = {
            "Builds and chooses the kernel of guests that bring none: 'queztl run', images, Debian."
                    + " One that is built here boots twice as fast as Debian's stock kernel.",
        },
        mixinStandardHelpOptions = true,
        synopsisSubcommandLabel = "COMMAND")
public final class KernelCommands extends CommandGroup {
    private static final String IN_USE = "guests boot %s now%s%n";

    private KernelCommands() {}

    /** With the commands below it. */
    public static CommandLine line(HostIo io) {
        return new CommandLine(new KernelCommands())
                .addSubcommand(new Build(io))
                .addSubcommand(new Ls(io))
                .addSubcommand(new Use(io))
                .addSubcommand(new Config(io))
                .addSubcommand(new Rm());
    }

    private static KernelStore store() {
        return KernelStore.of(Home.current());
    }

    /** Builds a kernel. */
    @Command(
            name = "build",
            description = {
                "Builds a kernel that has what guests of Queztl can use, and nothing else; guests boot"
                        + " it from then on. It takes from minutes to an hour and 2 GB below"
                        + " ~/.cache/queztl. If it is ended, the same command goes on.",
                "%nIts options are in parts: 'base', 'virtio' and 'containers', if nothing else is"
                        + " said.%n",
            },
            mixinStandardHelpOptions = true)
    static final class Build implements Callable<Integer> {
        private final HostIo io;

        @Option(
                names = "--fragment",
                paramLabel = "NAME",
                description = {
                    "add a part: ${COMPLETION-CANDIDATES};",
                    "'tiny' takes the place of 'containers'"
                })
        private Set<Fragment> fragments = new LinkedHashSet<>();

        @Option(
                names = "--config",
                paramLabel = "FILE",
                description =
                        "options of your own, in place of all parts; with --fragment, beyond them")
        private @Nullable Path config;

        @Option(
                names = "--source",
                paramLabel = "FOLDER",
                description = "Linux's source; default: Debian's, fetched with this host's apt")
        private @Nullable Path source;

        @Option(
                names = "--name",
                paramLabel = "NAME",
                description = "what to call the kernel (default: its version and parts)")
        private @Nullable String name;

        @Option(
                names = {"-j", "--jobs"},
                paramLabel = "N",
                description = "how many compilers run at the same time (default: one a CPU)")
        private int jobs = Runtime.getRuntime().availableProcessors();

        @Option(
                names = "--install-tools",
                description = "as root, have apt install the compiler and tools that are missing")
        private boolean installTools;

        @Option(
                names = "--keep",
                description = "keep Debian's source and object files, for another build soon")
        private boolean keep;

        @Option(
                names = "--no-use",
                description = "leave the choice of 'queztl kernel use' as it is")
        private boolean unused;

        Build(HostIo io) {
            this.io = io;
        }

        @Override
        public Integer call() throws IOException {
            if (jobs < 1) {
                throw new CommandException(
                        ErrorCode.INVALID_ARGUMENT,
                        "--jobs takes a number from 1 on, not %d.".formatted(jobs));
            }
            KernelBuild.Order order =
                    new KernelBuild.Order(
                            name, fragments, config, source, jobs, installTools, keep);
            OwnKernel kernel =
                    new KernelBuild(
                                    order,
                                    CacheFolder.of(Home.current()),
                                    store(),
                                    Home.current(),
                                    new Progress(io))
                            .run();
            Progress.end();
            if (unused) {
                io.lines().println(kernel.name());
            } else {
                store().choose(kernel.name());
                io.lines().printf(IN_USE, kernel.name(), "; 'queztl kernel use stock' goes back");
            }
            return ExitStatus.OK;
        }
    }

    /** Lists kernels. */
    @Command(
            name = "ls",
            description = "Lists kernels; the one that guests boot has a star.",
            mixinStandardHelpOptions = true)
    static final class Ls implements Callable<Integer> {
        private static final String FORMAT = "%-1s %-30s %-30s %8s%n";

        private final HostIo io;

        @Mixin private ListOptions form = new ListOptions();

        Ls(HostIo io) {
            this.io = io;
        }

        @Override
        public Integer call() throws IOException {
            PrintStream out = io.lines();
            String chosen = store().chosen();
            List<OwnKernel> all = store().all();
            if (form.quiet) {
                all.forEach(kernel -> out.println(kernel.name()));
                store().damaged().forEach(out::println);
                return ExitStatus.OK;
            }
            if (form.json) {
                List<Map<String, Object>> entries = new ArrayList<>();
                for (OwnKernel kernel : all) {
                    Map<String, Object> fields = new LinkedHashMap<>();
                    fields.put("name", kernel.name());
                    fields.put("release", kernel.release());
                    fields.put("used", kernel.name().equals(chosen));
                    fields.put("file", kernel.kernel().toString());
                    fields.put("bytes", kernel.kernel().toFile().length());
                    entries.add(fields);
                }
                store().damaged()
                        .forEach(name ->
                                entries.add(
                                        Map.of(
                                                "name",
                                                name,
                                                "damaged",
                                                "its files are missing or cannot be read")));
                out.println(Json.write(entries));
                return ExitStatus.OK;
            }
            out.printf(FORMAT, "", "NAME", "RELEASE", "SIZE");
            out.printf(
                    FORMAT,
                    chosen.equals(KernelStore.STOCK) ? "*" : "",
                    KernelStore.STOCK,
                    "Debian's",
                    "");
            for (OwnKernel kernel : all) {
                out.printf(
                        Locale.ROOT,
                        FORMAT,
                        kernel.name().equals(chosen) ? "*" : "",
                        kernel.name(),
                        kernel.release(),
                        "%d MiB".formatted(kernel.kernel().toFile().length() >> 20));
            }
            store().damaged().forEach(name -> out.printf(FORMAT, "", name, "damaged", ""));
            return ExitStatus.OK;
        }
    }

    /** Chooses a kernel. */
    @Command(
            name = "use",
            description = {
                "Has guests boot a kernel that bring none: 'queztl run', images and Debian.",
                "'queztl run --kernel NAME' has one guest do so."
            },
            mixinStandardHelpOptions = true)
    static final class Use implements Callable<Integer> {
        private final HostIo io;

        @Parameters(
                paramLabel = "KERNEL",
                description =
                        "as 'queztl kernel ls' says; 'stock' for Debian's; or a file with a kernel that"
                                + " has all drivers built in, which is copied")
        private String kernel = "";

        Use(HostIo io) {
            this.io = io;
        }

        @Override
        public Integer call() {
            String name = kernel;
            if (!store().knows(name) && Files.isRegularFile(Path.of(kernel))) {
                name = store().add(Path.of(kernel)).name();
            }
            store().choose(name);
            io.lines()
                    .printf(IN_USE, name.equals(KernelStore.STOCK) ? "Debian's kernel" : name, "");
            return ExitStatus.OK;
        }
    }

    /** Prints a configuration. */
    @Command(
            name = "config",
            description = {
                "Prints the options of a kernel; without NAME those that 'queztl kernel build' would set.",
                "'queztl kernel build --config FILE' takes them, changed as you like."
            },
            mixinStandardHelpOptions = true)
    static final class Config implements Callable<Integer> {
        private final HostIo io;

        @Parameters(
                arity = "0..1",
                paramLabel = "NAME",
                description = "a kernel, as 'queztl kernel ls' says")
        private @Nullable String name;

        @Option(
                names = "--fragment",
                paramLabel = "NAME",
                description = "as for 'queztl kernel build'")
        private Set<Fragment> fragments = new LinkedHashSet<>();

        @Option(
                names = "--sizes",
                description = "print what each option adds to the kernel NAME instead")
        private boolean sizes;

        Config(HostIo io) {
            this.io = io;
        }

        @Override
        public Integer call() throws IOException {
            if (name == null) {
                if (sizes) {
                    throw new CommandException(
                            ErrorCode.INVALID_ARGUMENT,
                            "--sizes needs a kernel that is built; name it.");
                }
                for (Fragment fragment : Fragment.with(fragments)) {
                    io.out().write(fragment.text().getBytes(StandardCharsets.UTF_8));
                    io.out().write('\n');
                }
                return ExitStatus.OK;
            }
            OwnKernel found = store().get(name);
            Path file = sizes ? found.sizes() : found.config();
            if (Files.notExists(file)) {
                throw new CommandException(
                        ErrorCode.BAD_KERNEL,
                        "the kernel '%s' was not built here, so its options are not known."
                                .formatted(name));
            }
            io.out().write(Files.readAllBytes(file));
            return ExitStatus.OK;
        }
    }

    /** Deletes kernels. */
    @Command(
            name = "rm",
            description = "Deletes kernels; VMs that run go on.",
            mixinStandardHelpOptions = true)
    static final class Rm implements Callable<Integer> {
        @Parameters(paramLabel = "NAME", arity = "1..*", description = "as 'queztl kernel ls' says")
        private List<String> names = List.of();

        @Override
        public Integer call() {
            names.forEach(store()::remove);
            return ExitStatus.OK;
        }
    }
}
