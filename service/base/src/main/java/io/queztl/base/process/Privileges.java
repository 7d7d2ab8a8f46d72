package io.queztl.base.process;

import io.queztl.base.files.Home;
import io.queztl.linux.LinuxException;
import io.queztl.linux.SystemCallFilter;

/**
 * Restricts the process of a VM once its guest runs: it may use files, sockets and memory, but
 * cannot start programs or change the system. A process that also does other work, such as a
 * library user's JVM, is not restricted.
 */
public final class Privileges {
    private static final String SWITCH = "QUEZTL_SECCOMP";
    private static volatile boolean ofVm;

    private Privileges() {}

    /** Marks this process as dedicated to one command. */
    public static void ofCommand(Home home) {
        ofVm = !"off".equals(home.environment().get(SWITCH));
    }

    /**
     * Installs the system call filter. Call it once everything that the guest needs is prepared.
     */
    public static void drop() {
        if (ofVm) {
            try {
                boolean _ = SystemCallFilter.begin();
            } catch (LinuxException e) {
                // Some kernels and Linux emulations do not support seccomp filters.
            }
        }
    }
}
