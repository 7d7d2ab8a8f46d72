package io.queztl.guests.kernel;

import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Builds the kernel command line: Queztl's defaults for Linux, then the user's additions. Test
 * kernels (multiboot) get only the user's part, because they read it as their arguments.
 */
public final class KernelCommandLine {
    /** A panic reboots at once, which ends the VM with a failure. */
    public static final String DEFAULTS = "console=ttyS0 panic=-1";

    /** The kernel's self-tests of its ciphers are a third of its start-up on a software CPU. */
    private static final String STOCK = " cryptomgr.notests";

    /**
     * A container's cgroup would otherwise account for pressure at each context switch, and for
     * each kernel object and socket buffer. The VM's memory limits these, and the host reports
     * their growth to a guest that takes memory on demand.
     */
    private static final String CONTAINER = "cgroup_disable=pressure cgroup.memory=nokmem,nosocket";

    /**
     * An idle vCPU polls for up to 0.2 ms while its waits are that short, and is then woken without
     * an interrupt.
     */
    private static final String HALT_POLLING = " cpuidle_haltpoll.force=1";

    /** Has the boot loader patch the kernel, so that shared folders need no interrupts. */
    private static final String POLLED_SHARES = "queztl.virtiofs_poll=1";

    /** Hides errors too: some kernels report devices that a VM never has. Panics are shown. */
    private static final String HIDDEN = " quiet loglevel=3";

    private static final int MULTIBOOT_MAGIC = 0x1bad_b002;
    private static final int MULTIBOOT_SEARCH_BYTES = 8192;
    private static final int LINUX_MAGIC = 0x5372_6448;
    private static final int LINUX_MAGIC_OFFSET = 0x202;

    private KernelCommandLine() {}

    /**
     * Builds the command line.
     *
     * @param kernel null for the stock kernel, whose messages are hidden
     * @param append the user's additions
     * @param verbose show the stock kernel's messages
     */
    public static String of(@Nullable Path kernel, @Nullable String append, boolean verbose) {
        String users = append == null ? "" : append;
        if (kernel != null && isMultiboot(kernel)) {
            return users;
        }
        String line = DEFAULTS;
        if (kernel == null) {
            line += STOCK + (verbose ? "" : HIDDEN);
        }
        return users.isEmpty() ? line : line + " " + users;
    }

    /** Builds the command line of the stock kernel for a guest that may get shared folders. */
    public static String ofSharing(@Nullable String append, boolean verbose) {
        return of(null, append == null ? POLLED_SHARES : POLLED_SHARES + " " + append, verbose);
    }

    /**
     * Builds the command line of the stock kernel for an image; see {@link #of}.
     *
     * @param polls false under KVM, which polls by itself, and only while the host has a free CPU
     */
    public static String ofImage(@Nullable String append, boolean verbose, boolean polls) {
        String own = CONTAINER + (polls ? HALT_POLLING : "");
        return ofSharing(append == null ? own : own + " " + append, verbose);
    }

    /**
     * Builds the command line for a kernel taken from a disk: the boot loader's options, then the
     * serial console, last so that the kernel uses it as {@code /dev/console}.
     *
     * @param append the user's additions, or null
     */
    public static String ofDisk(String options, @Nullable String append) {
        List<String> arguments = new ArrayList<>(List.of(options.strip().split("\\s+")));
        String last = "";
        boolean panic = false;
        for (String argument : arguments) {
            last = argument.startsWith("console=") ? argument : last;
            panic |= argument.startsWith("panic=");
        }
        if (!last.startsWith("console=ttyS0")) {
            arguments.add("console=ttyS0");
        }
        if (!panic) {
            arguments.add("panic=-1");
        }
        if (append != null && !append.isEmpty()) {
            arguments.add(append);
        }
        return String.join(" ", arguments).strip();
    }

    /**
     * Extends a cloud image's options. Its init's messages remain, as the progress of a long boot.
     */
    public static String ofDistro(String options, boolean verbose) {
        return options + STOCK + (verbose ? "" : " loglevel=4");
    }

    /** Looks for a multiboot header (specification 0.6.96, 3.1.1); an unreadable file has none. */
    private static boolean isMultiboot(Path kernel) {
        if (!Files.isRegularFile(kernel)) {
            return false;
        }
        try (InputStream in = Files.newInputStream(kernel)) {
            ByteBuffer start =
                    ByteBuffer.wrap(in.readNBytes(MULTIBOOT_SEARCH_BYTES))
                            .order(ByteOrder.LITTLE_ENDIAN);
            if (start.limit() >= LINUX_MAGIC_OFFSET + 4
                    && start.getInt(LINUX_MAGIC_OFFSET) == LINUX_MAGIC) {
                return false;
            }
            for (int i = 0; i + 12 <= start.limit(); i += 4) {
                int sum = start.getInt(i) + start.getInt(i + 4) + start.getInt(i + 8);
                if (start.getInt(i) == MULTIBOOT_MAGIC && sum == 0) {
                    return true;
                }
            }
            return false;
        } catch (IOException e) {
            // The boot loader reports the error.
            return false;
        }
    }
}
