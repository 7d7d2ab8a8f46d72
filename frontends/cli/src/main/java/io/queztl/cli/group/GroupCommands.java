package io.queztl.cli.group;

import io.queztl.api.GroupService;
import io.queztl.api.VmDefinition;
import io.queztl.api.VmDefinitionJson;
import io.queztl.api.cluster.GroupInfo;
import io.queztl.api.cluster.GroupPolicy;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.base.json.RecordJson;
import io.queztl.base.process.HostIo;
import io.queztl.cli.common.CommandGroup;
import io.queztl.cli.common.EachName;
import io.queztl.cli.common.ListCommand;
import io.queztl.cli.run.MemberOptions;
import io.queztl.cli.run.RunArguments;
import io.queztl.node.Nodes;
import io.queztl.runner.ExitStatus;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code queztl group} and its subcommands. */
@Command(
        name = "group",
        description = {
            "Manages groups: VMs of one image, whose number follows their CPU use.",
            "A group needs a cluster; 'queztl cluster init' makes one of this node alone."
        },
        mixinStandardHelpOptions = true,
        synopsisSubcommandLabel = "COMMAND")
public final class GroupCommands extends CommandGroup {
    private GroupCommands() {}

    /** The command with its subcommands. */
    public static CommandLine line(Home home, HostIo io) {
        return new CommandLine(new GroupCommands())
                .addSubcommand(new Create(home, io))
                .addSubcommand(new Ls(home, io))
                .addSubcommand(new Inspect(home, io))
                .addSubcommand(new Scale(home, io))
                .addSubcommand(new Update(home, io))
                .addSubcommand(new Rm(home, io));
    }

    /**
     * Returns a command line of {@code queztl group} in which {@code --} precedes the members'
     * command.
     */
    public static String[] arranged(CommandLine group, String... arguments) {
        CommandLine command = group.getSubcommands().get(arguments[1]);
        if (command == null
                || !(command.getCommand() instanceof Create
                        || command.getCommand() instanceof Update)) {
            return arguments;
        }
        List<String> all = List.of(arguments);
        return Stream.concat(
                        all.subList(0, 2).stream(),
                        RunArguments.arrangeAfterName(
                                command.getCommandSpec(), all.subList(2, all.size()))
                                .stream())
                .toArray(String[]::new);
    }

    /** A command about one group. */
    abstract static class OneGroup implements Callable<Integer> {
        final Home home;
        final HostIo io;

        @Parameters(index = "0", paramLabel = "NAME", description = "the group's name")
        String name = "";

        OneGroup(Home home, HostIo io) {
            this.home = home;
            this.io = io;
        }

        final GroupService groups() {
            return Nodes.of(home).groups();
        }
    }

    /** Creates a group. */
    @Command(
            name = "create",
            customSynopsis = "queztl group create NAME [OPTIONS] IMAGE [COMMAND...]",
            description =
                    "Creates a group, waits until its members are healthy, and prints its name. Its published ports, and its name in a network, are forwarded to the healthy members.",
            sortOptions = false,
            mixinStandardHelpOptions = true)
    static final class Create extends OneGroup {
        @Parameters(index = "1", paramLabel = "IMAGE", description = "the OCI image of the members")
        private String image = "";

        @Parameters(
                index = "2..*",
                paramLabel = "COMMAND",
                description = "the command to run instead of the image's")
        private List<String> command = new ArrayList<>();

        @Mixin private PolicyOptions policy = new PolicyOptions();
        @Mixin private MemberOptions.Networking networking = new MemberOptions.Networking();
        @Mixin private MemberOptions members = new MemberOptions();
        @Mixin private GroupWait wait = new GroupWait();

        Create(Home home, HostIo io) {
            super(home, io);
        }

        @Override
        public Integer call() throws IOException, InterruptedException {
            GroupPolicy bounds = policy.patch(null).initial();
            VmDefinition vm =
                    members.applyTo(networking.definition(image, home), image, command, home);
            GroupInfo group = groups().create(name, bounds, vm, io.err()::println);
            group.ports().forEach(port -> io.err().println("queztl: publishing " + port));
            wait.untilSettled(groups(), group, io);
            io.lines().println(name);
            return ExitStatus.OK;
        }
    }

    /** Lists groups. */
    @Command(name = "ls", description = "Lists groups.", mixinStandardHelpOptions = true)
    static final class Ls extends ListCommand {
        private final Home home;

        Ls(Home home, HostIo io) {
            super(io);
            this.home = home;
        }

        @Override
        protected List<String> heading() {
            return List.of(GroupTables.heading());
        }

        @Override
        protected List<ListCommand.Row> rows() {
            try {
                return Nodes.of(home).groups().list().stream()
                        .map(group ->
                                new ListCommand.Row(
                                        group.name(),
                                        RecordJson.PLAIN.write(group),
                                        GroupTables.row(group)))
                        .toList();
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new CommandException(
                        ErrorCode.UNAVAILABLE, "interrupted while waiting for the daemon.", e);
            }
        }
    }

    /** Shows a group. */
    @Command(
            name = "inspect",
            description =
                    "Shows a group's members, its problem if it has one, and its latest decisions.",
            mixinStandardHelpOptions = true)
    static final class Inspect extends OneGroup {
        @Option(
                names = "--json",
                description = "print JSON, which also has the members' definition")
        private boolean json;

        Inspect(Home home, HostIo io) {
            super(home, io);
        }

        @Override
        public Integer call() throws InterruptedException {
            GroupInfo group = groups().get(name);
            if (json) {
                Map<String, @Nullable Object> members = RecordJson.PLAIN.write(group);
                members.put(
                        "definition",
                        VmDefinitionJson.description(groups().definition(name), home));
                io.lines().println(Json.write(members));
            } else {
                GroupTables.details(group).forEach(io.lines()::println);
            }
            return ExitStatus.OK;
        }
    }

    /** Changes a group's policy. */
    @Command(
            name = "scale",
            description =
                    "Changes a group's bounds, target or time limits, and waits until it is within the bounds.",
            sortOptions = false,
            mixinStandardHelpOptions = true)
    static final class Scale extends OneGroup {
        @Parameters(
                index = "1",
                arity = "0..1",
                paramLabel = "COUNT",
                description = "a fixed number of members: both --min and --max")
        private @Nullable Integer count;

        @Mixin private PolicyOptions policy = new PolicyOptions();
        @Mixin private GroupWait wait = new GroupWait();

        Scale(Home home, HostIo io) {
            super(home, io);
        }

        @Override
        public Integer call() throws InterruptedException {
            GroupPolicy.Patch patch = policy.patch(count);
            if (patch.equals(GroupPolicy.Patch.NONE)) {
                throw CommandException.usage(
                        "nothing to change; give COUNT, or an option such as --max.");
            }
            wait.untilSettled(groups(), groups().scale(name, patch), io);
            return ExitStatus.OK;
        }
    }

    /** Replaces a group's members. */
    @Command(
            name = "update",
            customSynopsis = "queztl group update NAME [OPTIONS] [IMAGE [COMMAND...]]",
            description = {
                "Replaces the members by those of a new image or new options; what is not given stays. A new member is healthy before an old one leaves, and the roll-out halts if a new one fails."
            },
            sortOptions = false,
            mixinStandardHelpOptions = true)
    static final class Update extends OneGroup {
        @Parameters(
                index = "1",
                arity = "0..1",
                paramLabel = "IMAGE",
                description = "the new image (default: what the old name refers to now)")
        private @Nullable String image;

        @Parameters(index = "2..*", paramLabel = "COMMAND", description = "the new command")
        private List<String> command = new ArrayList<>();

        @Mixin private MemberOptions members = new MemberOptions();
        @Mixin private GroupWait wait = new GroupWait();

        Update(Home home, HostIo io) {
            super(home, io);
        }

        @Override
        public Integer call() throws IOException, InterruptedException {
            VmDefinition vm = members.applyTo(groups().definition(name), image, command, home);
            wait.untilRolledOut(groups(), groups().update(name, vm, io.err()::println), io);
            return ExitStatus.OK;
        }
    }

    /** Deletes groups. */
    @Command(
            name = "rm",
            description = "Deletes groups, with their members and the members' disks.",
            mixinStandardHelpOptions = true)
    static final class Rm implements Callable<Integer> {
        private final Home home;
        private final HostIo io;

        @Parameters(paramLabel = "NAME", arity = "1..*", description = "a name that 'ls' shows")
        private List<String> names = List.of();

        @Mixin private GroupWait wait = new GroupWait();

        Rm(Home home, HostIo io) {
            this.home = home;
            this.io = io;
        }

        @Override
        public Integer call() throws IOException, InterruptedException {
            GroupService groups = Nodes.of(home).groups();
            return EachName.run(
                    io,
                    names,
                    name -> {
                        groups.remove(name);
                        wait.untilGone(groups, name, io);
                        io.lines().println(name);
                    });
        }
    }
}
