package io.queztl.base.files;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.linux.FileLocks;
import io.queztl.linux.HostFile;
import io.queztl.linux.LinuxException;
import io.queztl.linux.Log;
import io.queztl.linux.UsableMemory;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * One VM's claim on the memory limit of its control group. A guest's RAM is charged only when it is
 * touched, and a container that exceeds its limit may be killed as a whole. So VMs are admitted by
 * what they may use.
 *
 * <p>The claims are locks on an empty file in the runtime folder, one byte for each MiB, and so end
 * with their processes. Each starts at a multiple of {@link #SLOT}; a lock on byte 0 makes
 * processes take turns.
 */
public final class MemoryPromise implements AutoCloseable {
    /** Admits any size. */
    public static final MemoryPromise UNLIMITED = new MemoryPromise(null, 0);

    /** What each VM's process needs beside its guest, and what is left for the daemon. */
    public static final long PROCESS_BYTES = 256L << 20;

    private static final String VARIABLE = "QUEZTL_MEMORY_ADMISSION";
    private static final long SLOT = 1L << 32, END = SLOT << 16;
    private static final int TURN_MILLIS = 2000;

    private final @Nullable HostFile file;
    private final long limit;
    private long start;
    private long mebibytes;
    private boolean closed;

    MemoryPromise(@Nullable HostFile file, long limit) {
        this.file = file;
        this.limit = limit;
    }

    /** Whether VMs are admitted by their size. */
    public static boolean applies(Home home, UsableMemory memory) {
        return memory.limited() && !"off".equals(home.environment().get(VARIABLE));
    }

    /**
     * Returns the largest guest that a limit admits. A single VM may have all of it.
     *
     * @param promised to the other VMs, with their {@link #PROCESS_BYTES}
     */
    public static long room(long limit, long promised) {
        return promised == 0 ? Long.MAX_VALUE : Math.max(limit - promised - 2 * PROCESS_BYTES, 0);
    }

    /** Returns a claim on nothing yet. It opens no file afterwards. */
    public static MemoryPromise open(Home home) {
        UsableMemory memory = UsableMemory.measure();
        try {
            if (applies(home, memory) && memory.limitingGroup() instanceof Path group) {
                Path path =
                        RuntimeFolder.of(home)
                                .path()
                                .resolve(".memory-" + Files.getAttribute(group, "unix:ino"));
                Files.write(path, new byte[0]);
                return new MemoryPromise(
                        HostFile.open(path.toString(), false), memory.totalBytes());
            }
        } catch (IOException | CommandException | LinuxException e) {
            // A VM also runs without a runtime folder.
            if (!(e instanceof CommandException)) {
                Log.warn(
                        MemoryPromise.class,
                        "cannot record the VM's memory in the runtime folder",
                        e,
                        "VMs may together exceed their cgroup's limit; check" + " XDG_RUNTIME_DIR");
            } else {
                Log.debug(MemoryPromise.class, "the admission of a VM", e);
            }
        }
        return UNLIMITED;
    }

    /**
     * Raises the claim to that of a guest's size. It never shrinks, since a guest may not give
     * memory back.
     *
     * @throws CommandException if the guest does not fit beside the others
     */
    public synchronized void claim(long guestBytes) throws InterruptedException {
        long wanted = Math.min(Math.ceilDiv(guestBytes + PROCESS_BYTES, 1 << 20), SLOT - 1);
        if (file == null || closed || wanted <= mebibytes) {
            return;
        }
        // A process that was stopped in its turn must not block all starts.
        for (int waited = 0; !lock(file, 0, 1) && waited < TURN_MILLIS; waited++) {
            Thread.sleep(1);
        }
        try {
            long promised = others(file, SLOT, END) << 20;
            if (guestBytes > room(limit, promised)) {
                throw new CommandException(
                        ErrorCode.HOST_FAILURE,
                        "a guest of %dM does not fit: other VMs may use %dM of this container's or control group's %dM, which leaves %dM for a guest; stop one, give this one less memory, or set %s=off."
                                .formatted(
                                        guestBytes >> 20,
                                        promised >> 20,
                                        limit >> 20,
                                        room(limit, promised) >> 20,
                                        VARIABLE));
            }
            while (start < END && (start == 0 || !lock(file, start, wanted))) {
                start += SLOT;
            }
            mebibytes = wanted;
        } finally {
            FileLocks.set(file, new FileLocks.Range(FileLocks.Kind.NONE, 0, 0));
        }
    }

    private static boolean lock(HostFile file, long from, long length) {
        return FileLocks.set(
                file, new FileLocks.Range(FileLocks.Kind.WRITE, from, from + length - 1));
    }

    /** Sums the other claims in a range. The kernel names any one lock of those in the way. */
    private static long others(HostFile file, long from, long end) {
        if (from >= end
                || !(FileLocks.conflict(
                                file, new FileLocks.Range(FileLocks.Kind.WRITE, from, end - 1))
                        instanceof FileLocks.Range lock)) {
            return 0;
        }
        long slot = lock.start() & -SLOT;
        return Math.min(lock.end() - lock.start(), SLOT)
                + 1
                + others(file, from, slot)
                + others(file, (Math.min(lock.end(), end) & -SLOT) + SLOT, end);
    }

    @Override
    public synchronized void close() {
        if (file != null && !closed) {
            closed = true;
            file.close();
        }
    }
}
