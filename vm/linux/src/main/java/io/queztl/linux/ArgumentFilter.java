package io.queztl.linux;

import io.queztl.linux.FilterRules.Is;

/**
 * Narrows the calls that the {@link SystemCallFilter} allows and Landlock does not govern. The
 * numbers are those of x86-64.
 */
public final class ArgumentFilter {
    private static final int EPERM = 0x5_0001, EACCES = 0x5_000d, EINVAL = 22;
    private static final int IOCTL = 16,
            SOCKET = 41,
            SOCKETPAIR = 53,
            FCNTL = 72,
            TKILL = 200,
            PRLIMIT = 302;
    private static final int SOCK_STREAM = 1, SOCKET_TYPE = 0xf;

    /** Types of requests: KVM, seccomp's listener, VFIO, RDMA, and network interfaces. */
    private static final int[] IOCTL_TYPES = {0xae, 0x21, 0x3b, 0x1b, 0x89};

    /**
     * TCGETS and the three TCSETS, their termios2 forms, TIOCGPGRP, TIOCGWINSZ, FIONREAD, FIONBIO,
     * BLKGETSIZE64 and FICLONE.
     */
    private static final int[] IOCTLS = {
        0x5401,
        0x5402,
        0x5403,
        0x5404,
        0x802c_542a,
        0x402c_542b,
        0x402c_542c,
        0x402c_542d,
        0x540f,
        0x5413,
        0x541b,
        0x5421,
        0x8008_1272,
        0x4004_9409
    };

    /** TAP's requests have the type of a terminal's, and numbers from 0xc0 on. */
    private static final int TAP = 0x54c0, TAP_MASK = 0xffc0;

    /** These direct SIGIO at any process. */
    private static final int FIOSETOWN = 0x8901, SIOCSPGRP = 0x8902, F_SETOWN = 8, F_SETOWN_EX = 15;

    /** IPv4, IPv6 and netlink. */
    private static final int[] FAMILIES = {2, 10, 16};

    /** kill, rt_sigqueueinfo and tgkill, whose first argument is a process. */
    private static final int[] SIGNALS = {62, 129, 234};

    /** All forms of chown. */
    private static final int[] OWNERS = {92, 93, 94, 260};

    /** All forms of chmod, utime, setxattr and removexattr. */
    private static final int[] ATTRIBUTES = {
        90, 91, 268, 452, 132, 235, 261, 280, 188, 189, 190, 197, 198, 199
    };

    private ArgumentFilter() {}

    /**
     * Installs the part that needs no {@link Broker}, for all threads.
     *
     * @throws LinuxException if the kernel refuses it
     */
    public static void install() {
        install(common());
    }

    /** Also refuses what the broker does instead. With {@code scoped}, Landlock governs signals. */
    static void installWithBroker(boolean scoped) {
        FilterRules rules = common();
        for (int family : FAMILIES) {
            rules.when(FilterRules.ALLOW, call(SOCKET), argument(0, family));
        }
        // One of a pair of datagram sockets can send to any path.
        rules.when(
                FilterRules.ALLOW,
                call(SOCKETPAIR),
                new Is(FilterRules.argument(1), SOCKET_TYPE, SOCK_STREAM));
        refuse(rules, EACCES, SOCKET, SOCKETPAIR);
        refuse(rules, EACCES, OWNERS);
        refuse(rules, EACCES, ATTRIBUTES);
        if (!scoped) {
            for (int number : SIGNALS) {
                rules.when(FilterRules.ALLOW, call(number), argument(0, (int) OwnProcess.pid()));
            }
            refuse(rules, EPERM, SIGNALS);
            refuse(rules, EPERM, TKILL);
        }
        install(rules);
    }

    private static FilterRules common() {
        FilterRules rules = new FilterRules();
        rules.when(EPERM, call(IOCTL), argument(1, FIOSETOWN))
                .when(EPERM, call(IOCTL), argument(1, SIOCSPGRP));
        for (int type : IOCTL_TYPES) {
            rules.when(
                    FilterRules.ALLOW,
                    call(IOCTL),
                    new Is(FilterRules.argument(1), 0xff00, type << 8));
        }
        for (int request : IOCTLS) {
            rules.when(FilterRules.ALLOW, call(IOCTL), argument(1, request));
        }
        rules.when(FilterRules.ALLOW, call(IOCTL), new Is(FilterRules.argument(1), TAP_MASK, TAP));
        rules.when(EPERM, call(FCNTL), argument(1, F_SETOWN))
                .when(EPERM, call(FCNTL), argument(1, F_SETOWN_EX));
        rules.when(FilterRules.ALLOW, call(PRLIMIT), argument(0, 0));
        refuse(rules, EPERM, IOCTL, PRLIMIT);
        return rules;
    }

    private static void install(FilterRules rules) {
        if (!SystemCallFilter.add(rules.otherwise(FilterRules.ALLOW))) {
            throw new LinuxException("seccomp", EINVAL);
        }
    }

    private static void refuse(FilterRules rules, int error, int... numbers) {
        for (int number : numbers) {
            rules.when(error, call(number));
        }
    }

    private static Is call(int number) {
        return new Is(FilterRules.NUMBER, number);
    }

    private static Is argument(int index, int value) {
        return new Is(FilterRules.argument(index), value);
    }
}
