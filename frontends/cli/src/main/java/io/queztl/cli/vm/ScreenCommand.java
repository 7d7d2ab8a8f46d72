package io.queztl.cli.vm;

import io.queztl.api.control.Operation;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.cli.common.ScreenAddress;
import java.io.IOException;
import picocli.CommandLine.Command;

/** {@code queztl screen}: prints where a VM's screen can be seen. */
@Command(
        name = "screen",
        description = {
            "Prints the address of a running VM's screen: its socket or port if it was started with"
                    + " --display vnc, else its page in the web console. That starts the daemon if"
                    + " needed, and is a secret: it gives full control of your VMs."
        },
        mixinStandardHelpOptions = true)
final class ScreenCommand extends VmCommand {
    ScreenCommand(Home home, HostIo io) {
        super(home, io);
    }

    @Override
    int run(String vm) throws IOException, InterruptedException {
        String vnc = ScreenAddress.vnc(node().call(vm, new Operation.Display()));
        io.lines().println(vnc != null ? vnc : ScreenAddress.web(ScreenAddress.console(home), vm));
        return 0;
    }
}
