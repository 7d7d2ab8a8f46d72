package io.queztl.cli.resource;

import io.queztl.api.Node;
import io.queztl.api.resource.VolumeInfo;
import io.queztl.api.resource.VolumeService;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.base.process.HostIo;
import io.queztl.cli.common.CommandGroup;
import io.queztl.cli.common.ListCommand;
import io.queztl.cli.common.RemoveCommand;
import io.queztl.cli.common.RemoveUnusedCommand;
import io.queztl.cli.migration.VolumeMoveCommand;
import io.queztl.node.LocalNode;
import io.queztl.node.Nodes;
import io.queztl.runner.ExitStatus;
import io.queztl.vmm.config.MemorySize;
import java.io.PrintStream;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code queztl volume} and its subcommands. */
@Command(
        name = "volume",
        description = {
            "Manages volumes: named folders and disks that outlive the VMs which use them.",
            "'queztl run -v NAME:/PATH' mounts one in a VM."
        },
        mixinStandardHelpOptions = true,
        synopsisSubcommandLabel = "COMMAND")
public final class VolumeCommands extends CommandGroup {
    private VolumeCommands() {}

    /** The command with its subcommands. */
    public static CommandLine line(HostIo io, Home home) {
        Node node = Nodes.of(home);
        return new CommandLine(new VolumeCommands())
                .addSubcommand(new Create(io, node, home))
                .addSubcommand(new Ls(io, node))
                .addSubcommand(new Inspect(io, node))
                .addSubcommand(new Resize(io, node))
                .addSubcommand(new Rename(io, node))
                .addSubcommand(new VolumeMoveCommand(io, node))
                .addSubcommand(new Rm(io, node))
                .addSubcommand(new Prune(io, node));
    }

    /** Creates a volume. */
    @Command(
            name = "create",
            description = "Creates a volume, unless it exists, and prints its name.",
            mixinStandardHelpOptions = true)
    static final class Create implements Callable<Integer> {
        private final HostIo io;
        private final Node node;

        @Parameters(paramLabel = "NAME", description = "the name of the new volume")
        private String name = "";

        @Option(
                names = "--label",
                paramLabel = "NAME=VALUE",
                description = "set a label; repeatable")
        private Map<String, String> labels = new LinkedHashMap<>();

        @Option(
                names = "--disk",
                description =
                        "create an ext4 file system on a disk of its own, for one VM at a time, instead of a folder")
        private boolean disk;

        @Option(
                names = "--size",
                paramLabel = "SIZE",
                description = "the size of that disk, such as 512M; default 10G")
        private @Nullable String size;

        @Option(
                names = "--local",
                description =
                        "in a cluster: create it on this node, even if another has a volume of that name")
        private boolean local;

        private final Home home;

        Create(HostIo io, Node node, Home home) {
            this.home = home;
            this.io = io;
            this.node = node;
        }

        @Override
        public Integer call() {
            if (size != null && !disk) {
                throw CommandException.usage("--size needs --disk: a folder volume has no size.");
            }
            long bytes =
                    size == null ? VolumeInfo.Disk.DEFAULT_BYTES : VolumeInfo.Disk.parseSize(size);
            if (local && home.remote() != null) {
                throw CommandException.usage("--local does not work on a remote; leave it out.");
            }
            VolumeService volumes = (local ? new LocalNode(home) : node).volumes();
            VolumeInfo volume =
                    disk ? volumes.createDisk(name, labels, bytes) : volumes.create(name, labels);
            if (volume.node() != null) {
                io.err().printf("queztl: volume '%s' exists on node '%s'.%n", name, volume.node());
            }
            if (size != null && volume.requireDisk().bytes() != bytes) {
                io.err()
                        .printf(
                                "queztl: warning: volume '%s' exists and keeps its size of %s; see 'queztl volume resize'.%n",
                                name, MemorySize.format(volume.requireDisk().bytes()));
            }
            io.lines().println(volume.name());
            return ExitStatus.OK;
        }
    }

    /** Lists volumes. */
    @Command(name = "ls", description = "Lists volumes.", mixinStandardHelpOptions = true)
    static final class Ls extends ListCommand {
        private static final String FORMAT = "%-24s %s";

        private final Node node;

        private final PrintStream err;

        Ls(HostIo io, Node node) {
            super(io);
            err = io.err();
            this.node = node;
        }

        @Override
        protected List<String> heading() {
            return List.of(FORMAT.formatted("NAME", "FOLDER"));
        }

        @Override
        protected List<Row> rows() {
            List<VolumeInfo> all = new ArrayList<>(node.volumes().list());
            try {
                all.addAll(node.volumes().elsewhere());
            } catch (CommandException e) {
                err.println(
                        "queztl: warning: only this node's volumes are listed: " + e.getMessage());
            }
            all.sort(Comparator.comparing(VolumeInfo::name));
            for (int i = 1; i < all.size(); i++) {
                String name = all.get(i).name();
                if (name.equals(all.get(i - 1).name())
                        && (i == 1 || !name.equals(all.get(i - 2).name()))) {
                    err.printf(
                            "queztl: warning: several nodes have a volume '%s', so its VMs cannot move between them; run 'queztl volume rename' on all but one.%n",
                            name);
                }
            }
            return all.stream().map(Ls::row).toList();
        }

        private static Row row(VolumeInfo volume) {
            String place =
                    volume.disk() instanceof VolumeInfo.Disk disk
                            ? "%s  disk of %s"
                                    .formatted(disk.location(), MemorySize.format(disk.bytes()))
                            : volume.folder().toString();
            String line = FORMAT.formatted(volume.name(), place);
            String damage = volume.damage() == null ? "" : "  damaged: " + volume.damage();
            return new Row(
                    volume.name(),
                    volume.json(),
                    line + (volume.node() == null ? "" : "  on " + volume.node()) + damage);
        }
    }

    /** Prints volumes as JSON. */
    @Command(
            name = "inspect",
            description = "Prints volumes as JSON.",
            mixinStandardHelpOptions = true)
    static final class Inspect implements Callable<Integer> {
        private final HostIo io;
        private final Node node;

        @Parameters(paramLabel = "NAME", arity = "1..*", description = "name of a volume")
        private List<String> names = List.of();

        Inspect(HostIo io, Node node) {
            this.io = io;
            this.node = node;
        }

        @Override
        public Integer call() {
            io.lines()
                    .println(
                            Json.write(
                                    names.stream()
                                            .map(name -> node.volumes().get(name).json())
                                            .toList()));
            return ExitStatus.OK;
        }
    }

    /** Enlarges a disk volume. */
    @Command(
            name = "resize",
            description = "Enlarges a disk volume that no running VM uses, and prints its name.",
            mixinStandardHelpOptions = true)
    static final class Resize implements Callable<Integer> {
        private final HostIo io;
        private final Node node;

        @Parameters(index = "0", paramLabel = "NAME", description = "name of a disk volume")
        private String name = "";

        @Parameters(index = "1", paramLabel = "SIZE", description = "its new size, such as 20G")
        private String size = "";

        Resize(HostIo io, Node node) {
            this.io = io;
            this.node = node;
        }

        @Override
        public Integer call() {
            io.lines().println(node.volumes().resize(name, VolumeInfo.Disk.parseSize(size)).name());
            return ExitStatus.OK;
        }
    }

    /** Renames a volume. */
    @Command(
            name = "rename",
            description =
                    "Renames a volume, also in the stopped VMs that use it, and prints its new name.",
            mixinStandardHelpOptions = true)
    static final class Rename implements Callable<Integer> {
        private final HostIo io;
        private final Node node;

        @Parameters(index = "0", paramLabel = "NAME", description = "name of a volume")
        private String name = "";

        @Parameters(index = "1", paramLabel = "NEW_NAME", description = "its new name")
        private String newName = "";

        Rename(HostIo io, Node node) {
            this.io = io;
            this.node = node;
        }

        @Override
        public Integer call() {
            io.lines().println(node.volumes().rename(name, newName).name());
            return ExitStatus.OK;
        }
    }

    /** Deletes volumes. */
    @Command(
            name = "rm",
            description = "Deletes volumes that no VM uses, with their data.",
            mixinStandardHelpOptions = true)
    static final class Rm extends RemoveCommand {
        private final Node node;

        Rm(HostIo io, Node node) {
            super(io);
            this.node = node;
        }

        @Override
        protected String remove(String name) {
            node.volumes().remove(name);
            return name;
        }
    }

    /** Deletes unused volumes. */
    @Command(
            name = "prune",
            description = "Deletes all volumes that no VM uses, with their data.",
            mixinStandardHelpOptions = true)
    static final class Prune extends RemoveUnusedCommand {
        private final Node node;

        @Option(
                names = {"-f", "--force"},
                description = "do not ask for confirmation; required without a terminal")
        private boolean force;

        Prune(HostIo io, Node node) {
            super(io);
            this.node = node;
        }

        @Override
        protected List<String> unused() {
            return node.volumes().unused().stream().map(VolumeInfo::name).toList();
        }

        @Override
        protected @Nullable String warning(List<String> names) {
            return force
                    ? null
                    : "This deletes %s with all their data.".formatted(String.join(", ", names));
        }

        @Override
        protected void remove(List<String> names, Consumer<String> removed) {
            node.volumes().removeUnused(names, removed);
        }
    }
}
