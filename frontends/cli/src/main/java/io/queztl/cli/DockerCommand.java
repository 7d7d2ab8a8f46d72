package io.queztl.cli;

import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.node.DaemonClient;
import java.io.IOException;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;

/** {@code queztl docker}: prints the address of the Docker engine. */
@Command(
        name = "docker",
        description = {
            "Prints the value of DOCKER_HOST for Docker's clients, and starts the"
                    + " daemon if needed:%n%n  export DOCKER_HOST=$(queztl docker)%n  docker"
                    + " run alpine:3.20 echo hello"
        },
        mixinStandardHelpOptions = true)
public final class DockerCommand implements Callable<Integer> {
    private final Home home;
    private final HostIo io;

    DockerCommand(Home home, HostIo io) {
        this.home = home;
        this.io = io;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        DaemonClient daemon = new DaemonClient(home);
        daemon.ensureRunning();
        io.lines().println(daemon.request("/v1/docker").get("host"));
        return 0;
    }
}
