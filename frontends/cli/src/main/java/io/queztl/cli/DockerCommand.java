package io.queztl.cli;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.node.DaemonClient;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code queztl docker}: prints the address of the Docker engine. */
@Command(
        name = "docker",
        description =
                "Prints the value of DOCKER_HOST for Docker's clients, and starts the daemon if needed.",
        mixinStandardHelpOptions = true)
public final class DockerCommand implements Callable<Integer> {
    private final Home home;
    private final HostIo io;

    @Option(
            names = "--ready",
            description =
                    "Prints the socket whose containers start from ready snapshots; QUEZTL_READY=true does the same.")
    private boolean ready;

    DockerCommand(Home home, HostIo io) {
        this.home = home;
        this.io = io;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        String setting = home.environment().getOrDefault("QUEZTL_READY", "");
        if (!setting.matches("|true|false|1|0")) {
            throw CommandException.usage(
                    "QUEZTL_READY takes true or false, not '%s'.".formatted(setting));
        }
        DaemonClient daemon = new DaemonClient(home);
        daemon.ensureRunning();
        String host = String.valueOf(daemon.request("/v1/docker").get("host"));
        if (ready || setting.matches("true|1")) {
            host = host.replaceFirst("[^/]*$", "docker-ready");
            if (!Files.exists(Path.of(host.substring("unix://".length())))) {
                throw new CommandException(
                        ErrorCode.CONFLICT,
                        "the running daemon is too old for ready snapshots; restart it.");
            }
        }
        io.lines().println(host);
        return 0;
    }
}
