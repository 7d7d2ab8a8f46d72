package io.queztl.cli;

import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.cli.common.ScreenAddress;
import java.io.IOException;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;

/** {@code queztl web}: prints the address of the web console. */
@Command(
        name = "web",
        description = {
            "Prints the address of the web console, for a browser on this host,"
                    + " and starts the daemon if needed. The address is a secret: it gives"
                    + " full control of your VMs."
        },
        mixinStandardHelpOptions = true)
public final class WebCommand implements Callable<Integer> {
    private final Home home;
    private final HostIo io;

    WebCommand(Home home, HostIo io) {
        this.home = home;
        this.io = io;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        io.lines().println(ScreenAddress.console(home));
        return 0;
    }
}
