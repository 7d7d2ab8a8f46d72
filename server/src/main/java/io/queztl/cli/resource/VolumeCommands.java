package io.queztl.cli.resource;

import io.queztl.api.resource.VolumeInfo;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.base.process.HostIo;
import io.queztl.cli.common.CommandGroup;
import io.queztl.cli.common.EachName;
import io.queztl.cli.common.ListOptions;
import io.queztl.cli.vm.PruneCommand;
import io.queztl.node.VolumeUse;
import io.queztl.runner.ExitStatus;
import io.queztl.store.volume.VolumeStore;
import java.io.IOException;
import java.io.PrintStream;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code queztl volume} and the commands below it. */
@Command(
        name = "volume",
        description = {
            "Folders with names that outlive the VMs which have them.",
            "'queztl run -v NAME:/PATH' gives a VM one."
        },
        mixinStandardHelpOptions = true,
        synopsisSubcommandLabel = "COMMAND")
public final class VolumeCommands extends CommandGroup {
    private static final String NAMES = "as 'queztl volume ls' says";

    private VolumeCommands() {}

    /** With the commands below it. */
    public static CommandLine line(HostIo io) {
        return new CommandLine(new VolumeCommands())
                .addSubcommand(new Create(io))
                .addSubcommand(new Ls(io))
                .addSubcommand(new Inspect(io))
                .addSubcommand(new Rm(io))
                .addSubcommand(new Prune(io));
    }

    private static VolumeStore store() {
        return VolumeStore.of(Home.current());
    }

    private static Map<String, Object> members(VolumeInfo volume) {
        Map<String, Object> members = new LinkedHashMap<>();
        members.put("name", volume.name());
        members.put("folder", volume.folder().toString());
        members.put("created", volume.created().toString());
        members.put("labels", volume.labels());
        if (volume.damage() != null) {
            members.put("damaged", volume.damage());
        }
        return members;
    }

    /** Makes a volume. */
    @Command(
            name = "create",
            description = "Makes a volume, unless there is one of that name, and prints its name.",
            mixinStandardHelpOptions = true)
    static final class Create implements Callable<Integer> {
        private final HostIo io;

        @Parameters(paramLabel = "NAME", description = "what it is to be called")
        private String name = "";

        @Option(
                names = "--label",
                paramLabel = "NAME=VALUE",
                description = "something to remember of it; may be given several times")
        private Map<String, String> labels = new LinkedHashMap<>();

        Create(HostIo io) {
            this.io = io;
        }

        @Override
        public Integer call() {
            io.lines().println(store().create(name, labels).name());
            return ExitStatus.OK;
        }
    }

    /** Lists volumes. */
    @Command(name = "ls", description = "Lists volumes.", mixinStandardHelpOptions = true)
    static final class Ls implements Callable<Integer> {
        private final HostIo io;

        @Mixin private ListOptions form = new ListOptions();

        Ls(HostIo io) {
            this.io = io;
        }

        @Override
        public Integer call() {
            PrintStream out = io.lines();
            List<VolumeInfo> all = store().list();
            if (form.quiet) {
                all.forEach(volume -> out.println(volume.name()));
            } else if (form.json) {
                out.println(Json.write(all.stream().map(VolumeCommands::members).toList()));
            } else {
                out.printf("%-24s %s%n", "NAME", "FOLDER");
                all.forEach(each ->
                        out.printf(
                                "%-24s %s%n",
                                each.name(),
                                each.damage() == null
                                        ? each.folder()
                                        : each.folder() + "  damaged: " + each.damage()));
            }
            return ExitStatus.OK;
        }
    }

    /** Says all that is known. */
    @Command(
            name = "inspect",
            description = "Says all that is known of volumes, in JSON.",
            mixinStandardHelpOptions = true)
    static final class Inspect implements Callable<Integer> {
        private final HostIo io;

        @Parameters(paramLabel = "NAME", arity = "1..*", description = NAMES)
        private List<String> names = List.of();

        Inspect(HostIo io) {
            this.io = io;
        }

        @Override
        public Integer call() {
            io.lines()
                    .println(
                            Json.write(
                                    names.stream()
                                            .map(name -> members(store().get(name)))
                                            .toList()));
            return ExitStatus.OK;
        }
    }

    /** Deletes volumes. */
    @Command(
            name = "rm",
            description = "Deletes volumes that no VM uses, with all in them.",
            mixinStandardHelpOptions = true)
    static final class Rm implements Callable<Integer> {
        private final HostIo io;

        @Parameters(paramLabel = "NAME", arity = "1..*", description = NAMES)
        private List<String> names = List.of();

        Rm(HostIo io) {
            this.io = io;
        }

        @Override
        public Integer call() throws IOException, InterruptedException {
            return EachName.run(
                    io,
                    names,
                    name -> {
                        VolumeUse.of(Home.current()).remove(store().get(name));
                        io.lines().println(name);
                    });
        }
    }

    /** Deletes all that nobody has. */
    @Command(
            name = "prune",
            description = "Deletes all volumes that no VM uses, with all in them.",
            mixinStandardHelpOptions = true)
    static final class Prune implements Callable<Integer> {
        private final HostIo io;

        @Option(
                names = {"-f", "--force"},
                description = "do not ask; without a terminal nothing else works")
        private boolean force;

        Prune(HostIo io) {
            this.io = io;
        }

        @Override
        public Integer call() throws IOException {
            VolumeUse use = VolumeUse.of(Home.current());
            List<VolumeInfo> free =
                    store().list().stream()
                            .filter(each -> each.damage() == null && use.by(each).isEmpty())
                            .toList();
            String names = String.join(", ", free.stream().map(VolumeInfo::name).toList());
            if (free.isEmpty()) {
                return ExitStatus.OK;
            }
            if (!force
                    && !PruneCommand.isSure(io, "This deletes " + names + " with all in them.")) {
                return ExitStatus.REFUSED;
            }
            for (VolumeInfo volume : free) {
                try {
                    use.remove(volume);
                    io.lines().println(volume.name());
                } catch (CommandException e) {
                    if (e.code() != ErrorCode.CONFLICT) {
                        throw e;
                    }
                    // A VM has begun to use it meanwhile.
                }
            }
            return ExitStatus.OK;
        }
    }
}
