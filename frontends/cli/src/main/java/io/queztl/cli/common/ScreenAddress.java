package io.queztl.cli.common;

import io.queztl.api.control.Operation;
import io.queztl.base.files.Home;
import io.queztl.node.DaemonClient;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** Says where a VM's screen can be seen. */
public final class ScreenAddress {
    private ScreenAddress() {}

    /** Returns the address of the web console, and starts the daemon if needed. */
    public static String console(Home home) throws IOException, InterruptedException {
        DaemonClient daemon = new DaemonClient(home);
        daemon.ensureRunning();
        return String.valueOf(daemon.request("/v1/web").get("url"));
    }

    /** Returns the address of a VM's screen in the web {@link #console}. */
    public static String web(String console, String vm) {
        return console + "/screen/" + vm;
    }

    /** Returns the socket or port for VNC viewers, with its password; null if there is none. */
    public static @Nullable String vnc(Operation.DisplayState state) {
        return state.password() == null
                ? state.vnc()
                : state.vnc() + " password " + state.password().reveal();
    }
}
