package io.queztl.base.process;

import io.queztl.base.files.Home;
import io.queztl.linux.LinuxException;
import io.queztl.linux.SystemCallFilter;

/**
 * What the process of a VM may still do once its guest runs: files, sockets and memory, but start
 * no program and change nothing about the system. A process that does other things beside, such as
 * a user's own, keeps all it has.
 */
public final class Privileges {
    private static final String SWITCH = "QUEZTL_SECCOMP";
    private static volatile boolean ofVm;

    private Privileges() {}

    /** This process is there for one command. */
    public static void ofCommand(Home home) {
        ofVm = !"off".equals(home.environment().get(SWITCH));
    }

    /** Stopgap until every caller passes a Home. */
    public static void ofCommand() {
        ofCommand(Home.current());
    }

    /** From now on there is a guest, and all that it needs has been prepared. */
    public static void drop() {
        if (ofVm) {
            try {
                boolean _ = SystemCallFilter.begin();
            } catch (LinuxException e) {
                // Some kernels, and what imitates them, cannot do that.
            }
        }
    }
}
