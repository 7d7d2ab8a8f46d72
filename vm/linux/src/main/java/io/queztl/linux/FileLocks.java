package io.queztl.linux;

import io.queztl.linux.HostFolder.OpenFile;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import org.jspecify.annotations.Nullable;

/**
 * Advisory locks that belong to an open file and end when it is closed: {@code flock(2)}, and the
 * open file description locks of {@code fcntl(2)}, which conflict with other processes' POSIX
 * locks. No call waits.
 */
public final class FileLocks {
    /** The kinds of lock, in the order of F_RDLCK, F_WRLCK and F_UNLCK. */
    public enum Kind {
        /** Shared. */
        READ(0, 1),
        /** Exclusive. */
        WRITE(1, 2),
        /** Unlocked. */
        NONE(2, 8);

        private final short type;
        private final int operation;

        Kind(int type, int operation) {
            this.type = (short) type;
            this.operation = operation;
        }
    }

    /**
     * A lock on bytes of a file.
     *
     * @param end the last byte; {@link Long#MAX_VALUE} for all, however the file grows
     */
    public record Range(Kind kind, long start, long end) {}

    private static final int LOCK_NB = 4;
    private static final int F_OFD_GETLK = 36;
    private static final int F_OFD_SETLK = 37;
    private static final int EAGAIN = 11;
    private static final int EACCES = 13;

    // struct flock
    private static final int TYPE = 0, START = 8, LENGTH = 16, BYTES = 32;

    private static final LibcFunction FLOCK = LibcFunction.ofInt("flock");
    private static final LibcFunction FCNTL = LibcFunction.variadic("fcntl");

    private FileLocks() {}

    /**
     * Sets the {@code flock} lock.
     *
     * @return false if another lock is in the way; the file then has none
     */
    public static boolean flock(OpenFile file, Kind kind) {
        return granted("flock", FLOCK.result(file.descriptor, kind.operation | LOCK_NB));
    }

    /**
     * Locks or unlocks a range.
     *
     * @return false if another lock is in the way; nothing has changed then
     */
    public static boolean set(OpenFile file, Range range) {
        return set(file.descriptor, range);
    }

    /** As {@link #set(OpenFile, Range)}. */
    public static boolean set(HostFile file, Range range) {
        return set(file.descriptor(), range);
    }

    private static boolean set(int descriptor, Range range) {
        try (Arena arena = Arena.ofConfined()) {
            long lock = struct(arena, range).address();
            return granted("fcntl", FCNTL.result(descriptor, F_OFD_SETLK, lock));
        }
    }

    /** A lock that is in the way of this one, or null. */
    public static @Nullable Range conflict(OpenFile file, Range range) {
        return conflict(file.descriptor, range);
    }

    /** As {@link #conflict(OpenFile, Range)}. */
    public static @Nullable Range conflict(HostFile file, Range range) {
        return conflict(file.descriptor(), range);
    }

    private static @Nullable Range conflict(int descriptor, Range range) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment lock = struct(arena, range);
            FCNTL.call(descriptor, F_OFD_GETLK, lock.address());
            short type = lock.get(ValueLayout.JAVA_SHORT, TYPE);
            long start = lock.get(Libc.LONG, START);
            long length = lock.get(Libc.LONG, LENGTH);
            return type == Kind.NONE.type
                    ? null
                    : new Range(
                            type == Kind.READ.type ? Kind.READ : Kind.WRITE,
                            start,
                            length == 0 ? Long.MAX_VALUE : start + length - 1);
        }
    }

    private static MemorySegment struct(Arena arena, Range range) {
        MemorySegment lock = arena.allocate(BYTES, 8);
        lock.set(ValueLayout.JAVA_SHORT, TYPE, range.kind.type);
        lock.set(Libc.LONG, START, range.start);
        lock.set(Libc.LONG, LENGTH, range.end == Long.MAX_VALUE ? 0 : range.end - range.start + 1);
        return lock;
    }

    private static boolean granted(String call, long result) {
        return result != -EAGAIN && result != -EACCES && LibcFunction.checked(call, result) == 0;
    }
}
