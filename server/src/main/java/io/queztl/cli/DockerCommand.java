package io.queztl.cli;

import io.queztl.base.process.HostIo;
import io.queztl.node.DaemonClient;
import java.io.IOException;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;

/** {@code queztl docker}: where the engine for Docker's clients is. */
@Command(
        name = "docker",
        description = {
            "Prints what DOCKER_HOST has to be for Docker's clients, and starts the daemon if need"
                    + " be:%n%n  export DOCKER_HOST=$(queztl docker)%n  docker run alpine:3.20 echo"
                    + " hello"
        },
        mixinStandardHelpOptions = true)
public final class DockerCommand implements Callable<Integer> {
    private final HostIo io;

    public DockerCommand(HostIo io) {
        this.io = io;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        DaemonClient.ensure();
        io.lines().println(DaemonClient.post("/v1/docker").get("host"));
        return 0;
    }
}
