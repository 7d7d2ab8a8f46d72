package io.queztl.cli;

import io.queztl.base.process.HostIo;
import io.queztl.node.DaemonClient;
import java.io.IOException;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;

/** {@code queztl web}: where the web console is. */
@Command(
        name = "web",
        description = {
            "Prints the address of the web console, for a browser on this host. It starts the daemon if"
                    + " need be; whoever has the address can do all that you can with VMs."
        },
        mixinStandardHelpOptions = true)
public final class WebCommand implements Callable<Integer> {
    private final HostIo io;

    public WebCommand(HostIo io) {
        this.io = io;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        DaemonClient.ensure();
        io.lines().println(DaemonClient.post("/v1/web").get("url"));
        return 0;
    }
}
