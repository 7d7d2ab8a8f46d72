package io.queztl.cli.run;

import io.queztl.api.control.Operation;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.cli.common.ScreenAddress;
import io.queztl.linux.Log;
import io.queztl.node.Nodes;
import io.queztl.runner.RunListener;
import io.queztl.vmm.config.DisplayConfig;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** Prints where the screen of a VM that has just started can be seen. */
final class ScreenNotice {
    private final Home home;
    private final HostIo io;

    /** The web console's address; null for VNC. */
    private final @Nullable String console;

    private ScreenNotice(Home home, HostIo io, @Nullable String console) {
        this.home = home;
        this.io = io;
        this.console = console;
    }

    /** Starts the daemon if the notice needs it; returns null if there is nothing to print. */
    static @Nullable ScreenNotice prepare(Home home, VmSpec spec, HostIo io)
            throws IOException, InterruptedException {
        for (DisplayConfig display : spec.devices(DisplayConfig.class)) {
            if (display.viewer() != DisplayConfig.Viewer.NONE) {
                boolean web = display.viewer() == DisplayConfig.Viewer.WEB;
                if (web && home.remote() != null) {
                    return null; // the screen is in the web console of that host
                }
                return new ScreenNotice(home, io, web ? ScreenAddress.console(home) : null);
            }
        }
        return null;
    }

    /** Prints it, unless the VM has ended already. */
    void print(String vm) {
        try {
            String where =
                    console != null
                            ? ScreenAddress.web(console, vm)
                            : "VNC on "
                                    + ScreenAddress.vnc(
                                            Nodes.of(home).call(vm, new Operation.Display()));
            // The terminal of a foreground VM is in raw mode by now.
            io.err().println("queztl: screen: " + where + (io.onTerminal() ? "\r" : ""));
        } catch (CommandException e) {
            Log.debug(ScreenNotice.class, "asking for the screen's address", e);
        }
    }

    /** Returns a listener for a foreground run that prints the notice, and passes progress on. */
    RunListener listener(RunListener other) {
        return new RunListener() {
            @Override
            public void progress(String line) {
                other.progress(line);
            }

            @Override
            public void guestStarted(String name, boolean commandFollows) {
                print(name);
            }
        };
    }
}
