package io.queztl.cli.appliance;

import io.queztl.api.appliance.ApplianceService;
import io.queztl.api.appliance.ApplianceStatus;
import io.queztl.api.appliance.CommandOutput;
import io.queztl.api.appliance.SystemVersion;
import io.queztl.api.cluster.ClusterStatus;
import io.queztl.api.cluster.NodeInfo;
import io.queztl.api.rpc.RpcJson;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.base.process.HostIo;
import io.queztl.cli.common.CommandGroup;
import io.queztl.cli.common.Table;
import io.queztl.cli.report.ReportFile;
import io.queztl.node.Nodes;
import io.queztl.node.appliance.RollingUpdate;
import io.queztl.node.appliance.Seed;
import io.queztl.node.appliance.UpdateFile;
import io.queztl.runner.ExitStatus;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code queztl appliance} and its subcommands. */
@Command(
        name = "appliance",
        description =
                "Manages machines that boot straight into Queztl, with 'queztl --remote NAME appliance COMMAND'.",
        mixinStandardHelpOptions = true,
        synopsisSubcommandLabel = "COMMAND")
public final class ApplianceCommands extends CommandGroup {
    private final Home home;
    private final HostIo io;

    private ApplianceCommands(Home home, HostIo io) {
        this.home = home;
        this.io = io;
    }

    /** The command with its subcommands. */
    public static CommandLine line(Home home, HostIo io) {
        ApplianceCommands all = new ApplianceCommands(home, io);
        CommandLine line =
                new CommandLine(all)
                        .addSubcommand(all.new Check())
                        .addSubcommand(all.new Status())
                        .addSubcommand(all.new Update())
                        .addSubcommand(all.new Log())
                        .addSubcommand(all.new Reboot())
                        .addSubcommand(all.new PowerOff());
        for (String name : ApplianceService.MAINTENANCE) {
            line.addSubcommand(
                    name,
                    new CommandLine(
                                    name.equals("doctor")
                                            ? all.new Diagnose()
                                            : all.new Maintain(name))
                            .setCommandName(name)
                            .setUnmatchedOptionsArePositionalParams(true));
        }
        return line;
    }

    private ApplianceService systems() {
        if (home.remote() == null) {
            throw CommandException.usage(
                    "this command acts on a remote; put '--remote NAME' before it, and see 'queztl remote add --help'.");
        }
        return Nodes.service(home, ApplianceService.class);
    }

    @Command(
            name = "check",
            description = "Checks a seed, and names the line that is wrong.",
            mixinStandardHelpOptions = true)
    final class Check implements Callable<Integer> {
        @Parameters(paramLabel = "FILE", description = "the seed, queztl.conf")
        private Path file = Path.of("");

        @Option(names = "--print", description = "print it as a node stores it")
        private boolean print;

        @Override
        public Integer call() {
            Seed seed = Seed.read(file);
            io.lines().println(print ? seed.text().strip() : file + " is valid");
            return ExitStatus.OK;
        }
    }

    @Command(
            name = "status",
            description = "Lists the nodes' system versions.",
            mixinStandardHelpOptions = true)
    final class Status implements Callable<Integer> {
        @Option(names = "--json", description = "print a JSON array")
        private boolean json;

        @Override
        public Integer call() throws IOException {
            ApplianceService systems = systems();
            List<ApplianceStatus> all =
                    Nodes.of(home).cluster().status() instanceof ClusterStatus cluster
                            ? cluster.nodes().stream().map(each -> ask(systems, each)).toList()
                            : List.of(systems.status(null));
            if (json) {
                io.lines().println(Json.write(all.stream().map(RpcJson.of(home)::write).toList()));
            } else {
                Table table =
                        new Table()
                                .left("NODE", 16)
                                .left("VERSION", 16)
                                .left("UPDATE", 8)
                                .apart("STATE");
                all.forEach(each ->
                        table.add(each.node(), each.versionName(), update(each), each.state()));
                table.print(io.lines());
            }
            return ExitStatus.OK;
        }

        private static ApplianceStatus ask(ApplianceService systems, NodeInfo node) {
            String problem = "unreachable";
            try {
                if (node.reachable()) {
                    return systems.status(node.name());
                }
            } catch (IOException | CommandException e) {
                problem = String.valueOf(e.getMessage());
            }
            return new ApplianceStatus(node.name(), "", "", problem, false, null, null, null);
        }

        private static String update(ApplianceStatus status) {
            if (status.next() != null) {
                return SystemVersion.name(status.next(), null) + " at the next boot";
            }
            if (status.failed() != null) {
                return SystemVersion.name(status.failed(), null) + " has failed";
            }
            return status.trial() ? "on trial" : "-";
        }
    }

    @Command(
            name = "update",
            description =
                    "Installs a system on one node after the other, and drains and reboots each. It stops at a node that returns to its old system.",
            mixinStandardHelpOptions = true)
    final class Update implements Callable<Integer> {
        @Parameters(index = "0", paramLabel = "FILE", description = "queztl.update, on this host")
        private Path file = Path.of("");

        @Parameters(index = "1..*", paramLabel = "NODE", description = "only these nodes")
        private List<String> nodes = new ArrayList<>();

        @Option(
                names = "--restart-vms",
                description =
                        "shut down the VMs that cannot migrate, and start them after the reboot")
        private boolean restartVms;

        @Override
        public Integer call() throws IOException, InterruptedException {
            new RollingUpdate(
                            Nodes.of(home),
                            systems(),
                            UpdateFile.of(file),
                            restartVms,
                            line -> io.err().println("queztl: " + line))
                    .run(nodes, io.lines()::println);
            return ExitStatus.OK;
        }
    }

    @Command(
            name = "log",
            description = "Prints the last 2,000 lines of a node's kernel, services and daemon.",
            mixinStandardHelpOptions = true)
    final class Log implements Callable<Integer> {
        @Parameters(
                paramLabel = "NODE",
                arity = "0..1",
                description = "a node (default: the remote itself)")
        private @Nullable String node;

        @Override
        public Integer call() throws IOException {
            systems().log(node).forEach(io.lines()::println);
            return ExitStatus.OK;
        }
    }

    @Command(
            description = "Runs 'queztl ${COMMAND-NAME}' on a node, without a terminal.",
            mixinStandardHelpOptions = true)
    class Maintain implements Callable<Integer> {
        private final String name;

        @Option(
                names = "--node",
                paramLabel = "NODE",
                description = "a node (default: the remote itself)")
        private @Nullable String node;

        @Parameters(paramLabel = "ARGUMENT", description = "see 'queztl ${COMMAND-NAME} --help'")
        private List<String> arguments = new ArrayList<>();

        Maintain(String name) {
            this.name = name;
        }

        @Override
        public Integer call() throws IOException, InterruptedException {
            CommandOutput result = run();
            result.output().lines().forEach(io.lines()::println);
            result.errors().lines().forEach(io.err()::println);
            return result.status();
        }

        CommandOutput run(String... options) throws IOException, InterruptedException {
            List<String> all = new ArrayList<>(List.of(name));
            all.addAll(List.of(options));
            all.addAll(arguments);
            return systems().maintain(node, all);
        }
    }

    /** Writes a node's report on this host, since an appliance's files cannot be fetched. */
    final class Diagnose extends Maintain {
        @Option(
                names = "--report",
                arity = "0..1",
                paramLabel = "FILE",
                description = ReportFile.HELP)
        private @Nullable String report;

        Diagnose() {
            super("doctor");
        }

        @Override
        public Integer call() throws IOException, InterruptedException {
            if (report == null) {
                return super.call();
            }
            ReportFile file = new ReportFile(report, io);
            CommandOutput result = run("--report-as-base64");
            if (result.status() == ErrorCode.INVALID_ARGUMENT.exitStatus()) {
                throw CommandException.usage(
                        "the node cannot write a report; leave out other arguments, or update it.");
            }
            result.errors().lines().forEach(io.err()::println);
            if (result.status() == ExitStatus.OK) {
                file.write(decoded(result.output()));
            }
            return result.status();
        }

        private static byte[] decoded(String output) {
            try {
                return Base64.getDecoder().decode(output.strip());
            } catch (IllegalArgumentException e) {
                throw new CommandException(
                        ErrorCode.UNAVAILABLE,
                        "the node's report is incomplete; send 'queztl appliance log' instead.",
                        e);
            }
        }
    }

    @Command(
            name = "reboot",
            description =
                    "Shuts a node's guests down, and reboots it. To keep them running, drain it first.",
            mixinStandardHelpOptions = true)
    final class Reboot implements Callable<Integer> {
        @Parameters(
                paramLabel = "NODE",
                arity = "0..1",
                description = "a node (default: the remote itself)")
        private @Nullable String node;

        @Override
        public Integer call() throws IOException {
            systems().reboot(node);
            return ExitStatus.OK;
        }
    }

    @Command(
            name = "poweroff",
            description = "Shuts a node's guests down, and switches it off.",
            mixinStandardHelpOptions = true)
    final class PowerOff implements Callable<Integer> {
        @Parameters(
                paramLabel = "NODE",
                arity = "0..1",
                description = "a node (default: the remote itself)")
        private @Nullable String node;

        @Override
        public Integer call() throws IOException {
            systems().powerOff(node);
            return ExitStatus.OK;
        }
    }
}
