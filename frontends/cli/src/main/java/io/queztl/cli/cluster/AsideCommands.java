package io.queztl.cli.cluster;

import io.queztl.api.Node;
import io.queztl.api.VmInfo;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.cli.common.CommandGroup;
import io.queztl.cli.common.ListCommand;
import io.queztl.cli.common.RemoveCommand;
import io.queztl.linux.Reasons;
import io.queztl.node.Nodes;
import io.queztl.runner.ExitStatus;
import io.queztl.store.vm.AsideRestore;
import io.queztl.store.vm.AsideStore;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmFile;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code queztl cluster aside} and its subcommands. */
@Command(
        name = "aside",
        description = {
            "Manages the outdated copies of VMs that this node has set aside.",
            "After a failover, such a copy has what the VM wrote since its last checkpoint."
        },
        mixinStandardHelpOptions = true,
        synopsisSubcommandLabel = "COMMAND")
final class AsideCommands extends CommandGroup {
    private AsideCommands() {}

    /** The command with its subcommands. */
    static CommandLine line(Home home, HostIo io) {
        return new CommandLine(new AsideCommands())
                .addSubcommand(new Ls(home, io))
                .addSubcommand(new Disks(home, io))
                .addSubcommand(new Restore(home, io))
                .addSubcommand(new Rm(home, io));
    }

    private static CommandException failed(IOException e) {
        return new CommandException(
                ErrorCode.HOST_FAILURE,
                "cannot use the copies that are set aside: %s.".formatted(Reasons.of(e)),
                e);
    }

    /** Lists the copies. */
    @Command(name = "ls", description = "Lists the copies.", mixinStandardHelpOptions = true)
    static final class Ls extends ListCommand {
        private static final String FORMAT = "%-15s %-16s %-20s %s";

        private final Home home;

        Ls(Home home, HostIo io) {
            super(io);
            this.home = home;
        }

        @Override
        protected List<String> heading() {
            return List.of(FORMAT.formatted("ID", "VM", "SET ASIDE", "REASON"));
        }

        @Override
        protected List<ListCommand.Row> rows() {
            try {
                List<ListCommand.Row> rows = new ArrayList<>();
                for (AsideStore.Copy copy : AsideStore.of(home).list()) {
                    rows.add(row(copy));
                }
                return rows;
            } catch (IOException e) {
                throw failed(e);
            }
        }

        private static ListCommand.Row row(AsideStore.Copy copy) throws IOException {
            Map<String, @Nullable Object> json = new LinkedHashMap<>();
            json.put("id", copy.id());
            json.put("folder", copy.folder().toString());
            json.put("disks", copy.disks().stream().map(Path::toString).toList());
            AsideStore.Origin origin = copy.origin();
            if (origin == null) {
                return new ListCommand.Row(
                        copy.id(),
                        json,
                        FORMAT.formatted(copy.id(), "-", "-", "its record is damaged"));
            }
            json.putAll(VmFile.members(origin));
            Instant time = origin.time().truncatedTo(ChronoUnit.SECONDS);
            return new ListCommand.Row(
                    copy.id(),
                    json,
                    FORMAT.formatted(copy.id(), origin.name(), time, origin.reason()));
        }
    }

    /** Prints the disks of a copy. */
    @Command(
            name = "disks",
            description =
                    "Prints the paths of a copy's disks, which 'queztl run --disk' can attach.",
            mixinStandardHelpOptions = true)
    static final class Disks implements Callable<Integer> {
        private final Home home;
        private final HostIo io;

        @Parameters(paramLabel = "ID", description = "an id that 'ls' shows, or the VM's name")
        private String id = "";

        Disks(Home home, HostIo io) {
            this.home = home;
            this.io = io;
        }

        @Override
        public Integer call() {
            try {
                AsideStore.of(home).get(id).disks().forEach(io.lines()::println);
                return ExitStatus.OK;
            } catch (IOException e) {
                throw failed(e);
            }
        }
    }

    /** Makes a copy a VM. */
    @Command(
            name = "restore",
            description = {
                "Makes a copy a stopped VM of this node, with a new id.",
                "While the original VM exists, the copy's volumes are renamed to NAME-VOLUME."
            },
            mixinStandardHelpOptions = true)
    static final class Restore implements Callable<Integer> {
        private final Home home;
        private final HostIo io;

        @Parameters(paramLabel = "ID", description = "an id that 'ls' shows, or the VM's name")
        private String id = "";

        @Option(
                names = "--name",
                paramLabel = "NAME",
                description = "the new VM's name (default: the one that it had)")
        private @Nullable String name;

        Restore(Home home, HostIo io) {
            this.home = home;
            this.io = io;
        }

        @Override
        public Integer call() {
            try {
                io.lines().println(restore(AsideStore.of(home).get(id)).title());
                return ExitStatus.OK;
            } catch (IOException e) {
                throw failed(e);
            }
        }

        private StoredVm restore(AsideStore.Copy copy) throws IOException {
            AsideStore.Origin origin = copy.origin();
            String title = name != null ? name : origin != null ? origin.name() : copy.id();
            Node node = Nodes.of(home);
            List<VmInfo> vms = node.list(true);
            if (vms.stream().anyMatch(vm -> vm.name().equals(title))) {
                throw new CommandException(
                        ErrorCode.CONFLICT,
                        "there is a VM '%s' already; choose another name with --name."
                                .formatted(title));
            }
            boolean beside =
                    origin == null || vms.stream().anyMatch(vm -> origin.vm().equals(vm.id()));
            AsideRestore restore = new AsideRestore(home, copy);
            Map<String, String> renamed = new TreeMap<>();
            for (String volume : restore.volumes()) {
                if (beside || node.volumes().find(volume) != null) {
                    renamed.put(volume, title + "-" + volume);
                }
            }
            StoredVm vm = restore.run(title, renamed);
            renamed.forEach((from, to) ->
                    io.err()
                            .println(
                                    "queztl: the copy of volume '%s' is now the volume '%s'."
                                            .formatted(from, to)));
            return vm;
        }
    }

    /** Deletes copies. */
    @Command(
            name = "rm",
            description = "Deletes copies, with their disks.",
            mixinStandardHelpOptions = true)
    static final class Rm extends RemoveCommand {
        private final Home home;

        Rm(Home home, HostIo io) {
            super(io);
            this.home = home;
        }

        @Override
        protected String remove(String name) {
            try {
                AsideStore store = AsideStore.of(home);
                AsideStore.Copy copy = store.get(name);
                store.remove(copy);
                return copy.id();
            } catch (IOException e) {
                throw failed(e);
            }
        }
    }
}
