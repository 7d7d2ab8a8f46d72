package io.queztl.cli;

import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.cli.common.CommandGroup;
import io.queztl.node.HostPower;
import io.queztl.node.LocalNode;
import io.queztl.runner.ExitStatus;
import java.io.IOException;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;

/** {@code queztl host}: what a service manager runs when the host shuts down and boots. */
@Command(
        name = "host",
        description = "Shuts all guests down before their host, and lets them start again.",
        mixinStandardHelpOptions = true,
        synopsisSubcommandLabel = "COMMAND")
final class HostCommands extends CommandGroup {
    private HostCommands() {}

    static CommandLine line(Home home, HostIo io) {
        return new CommandLine(new HostCommands())
                .addSubcommand(new Stop(home, io))
                .addSubcommand(new Start(home));
    }

    @Command(
            name = "stop",
            description =
                    "Shuts down all guests of this node. Those with --restart or --ha start again after the host's next boot, or after 'queztl host start'.",
            mixinStandardHelpOptions = true)
    static final class Stop implements Callable<Integer> {
        private final Home home;
        private final HostIo io;

        Stop(Home home, HostIo io) {
            this.home = home;
            this.io = io;
        }

        @Override
        public Integer call() throws IOException, InterruptedException {
            return new HostPower(new LocalNode(home)).stop(io.err()::println)
                    ? ExitStatus.OK
                    : ErrorCode.CONFLICT.exitStatus();
        }
    }

    @Command(
            name = "start",
            description =
                    "Lets the daemon start VMs with --restart or --ha again, after 'queztl host stop'.",
            mixinStandardHelpOptions = true)
    static final class Start implements Callable<Integer> {
        private final Home home;

        Start(Home home) {
            this.home = home;
        }

        @Override
        public Integer call() throws IOException {
            new HostPower(new LocalNode(home)).start();
            return ExitStatus.OK;
        }
    }
}
