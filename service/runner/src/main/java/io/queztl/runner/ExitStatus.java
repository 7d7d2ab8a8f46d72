package io.queztl.runner;

/**
 * The exit statuses of {@code queztl}. {@code docs/reference/exit-statuses.md} is generated from
 * the comments here and, for further statuses, in {@code ErrorCode}.
 */
public final class ExitStatus {
    /** Success: the guest powered off, or the user ended it with Ctrl-A x. */
    public static final int OK = 0;

    /**
     * Invalid arguments: an unknown option, an unreadable file for {@code --ssh-key}, {@code
     * --user-data}, {@code --env-file} or {@code --system-map}, an impossible number of CPUs or
     * size of memory, or a kernel command line that is too long.
     */
    public static final int USAGE = 2;

    /**
     * The kernel or initrd is unreadable, damaged, in an unknown format, or too large for the
     * guest's memory; or {@code --boot disk} found no kernel.
     */
    public static final int BOOT = 3;

    /**
     * The host is not supported, or lacks something: memory, a named disk or folder, a working
     * Java, apt, the network, a writable cache folder, or space for output. A VM also ends with
     * this status if it is stopped while the host's disk is full, or loses a disk in Ceph or one of
     * its {@code --nodes}.
     */
    public static final int HOST = 4;

    /** The guest crashed with a triple fault. */
    public static final int CRASHED = 5;

    /**
     * The guest reset the machine, and {@code --on-reboot restart} was not given: a reboot, a
     * kernel panic (the default command line has {@code panic=-1}; but see 13), or an expired
     * watchdog.
     */
    public static final int RESET = 6;

    /** The guest stopped before its command did, so there is no status. */
    public static final int NO_STATUS = 7;

    /**
     * With {@code --check}: translated code and the interpreter differ. The report is on standard
     * error.
     */
    public static final int DIFFERENCE = 8;

    /**
     * An image or snapshot is missing, in use, damaged or in another format, or the disk is full; a
     * backup is damaged; or a {@code check} command found errors.
     */
    public static final int IMAGE = 9;

    /** {@code queztl image check} found leaked space, but no errors. */
    public static final int IMAGE_LEAKS = 10;

    /** The VM does not exist, is not running, or does not answer; or the pool does not exist. */
    public static final int NO_VM = 11;

    /**
     * The request conflicts with the state of the VM or of another resource, or the VM did not
     * complete it in time.
     */
    public static final int REFUSED = 12;

    /** The guest's kernel reported a panic through {@code --pvpanic}. */
    public static final int PANICKED = 13;

    /**
     * The VM has ended because a post-copy migration failed after the guest had resumed at the
     * target. Its disks are intact.
     */
    public static final int POST_COPY_FAILED = 15;

    /** A bug in Queztl; or the launcher found no JDK, or could not build. */
    public static final int INTERNAL = 125;

    /**
     * Queztl was ended by SIGTERM, or a VM ended with its host or with the program that started it.
     */
    public static final int TERMINATED = 143;

    private ExitStatus() {}
}
