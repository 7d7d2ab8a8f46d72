package io.queztl.linux;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodHandles;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * A file by its descriptor: positioned reads and writes of scattered memory in one call ({@code
 * preadv(2)}), {@code fallocate(2)}. Unlike a channel it stays open under an interrupted thread.
 * Any thread may call; the descriptor is closed once the last call that runs has returned.
 */
public final class HostFile implements AutoCloseable {
    /** The most pieces that one call takes; the rest is left for the next. */
    public static final int MAX_PIECES = 1024;

    /** {@code fallocate}: the range reads as zero and takes no space. */
    public static final int PUNCH_HOLE = 2;

    /** {@code fallocate}: the range reads as zero and has its space. */
    public static final int ZERO_RANGE = 16;

    private static final int KEEP_SIZE = 1;
    private static final int O_RDWR = 2;
    private static final int O_CLOEXEC = 0x80000;
    private static final int EINTR = 4;
    private static final int EBADF = 9;
    private static final int ENOSYS = 38;
    private static final int EOPNOTSUPP = 95;
    private static final int CLOSED = 1 << 30;
    private static final int IOVEC = 16;
    private static final long COPY_BYTES = 64 << 10;
    private static final int RWF_NOWAIT = 8;
    private static final int ENXIO = 6;
    private static final int SEEK_END = 2;
    private static final int SEEK_DATA = 3;
    private static final int SEEK_HOLE = 4;
    private static final long FICLONE = 0x4004_9409L;

    private static final LibcFunction OPEN = LibcFunction.variadic("open");
    private static final LibcFunction FALLOCATE = LibcFunction.ofInt("fallocate");
    private static final LibcFunction FDATASYNC = LibcFunction.ofInt("fdatasync");
    private static final LibcFunction LSEEK = LibcFunction.ofLong("lseek");
    private static final LibcFunction FTRUNCATE = LibcFunction.ofInt("ftruncate");

    /** The last argument is none of the function's: it keeps the memory mapped while it runs. */
    private static final FunctionDescriptor VECTORED =
            FunctionDescriptor.of(
                    Libc.LONG,
                    Libc.INT,
                    ValueLayout.ADDRESS,
                    Libc.INT,
                    Libc.LONG,
                    ValueLayout.ADDRESS);

    private static final MethodHandle PREADV = Libc.withErrno("preadv", VECTORED);
    private static final @Nullable MethodHandle PREADV_NOWAIT = preadvNoWait();
    private static final MethodHandle PWRITEV = Libc.withErrno("pwritev", VECTORED);

    /** {@code preadv2} with its flag in place, so that it has the type of the others. */
    private static @Nullable MethodHandle preadvNoWait() {
        MethodHandle call =
                Libc.withErrnoIfThere(
                        "preadv2",
                        FunctionDescriptor.of(
                                Libc.LONG,
                                Libc.INT,
                                ValueLayout.ADDRESS,
                                Libc.INT,
                                Libc.LONG,
                                Libc.INT,
                                ValueLayout.ADDRESS));
        // Behind errno, descriptor, vector, count and position.
        return call == null ? null : MethodHandles.insertArguments(call, 5, RWF_NOWAIT);
    }

    private static final class Scratch {
        final Arena arena = Arena.ofAuto();
        final MemorySegment errno = Libc.capture(arena);
        MemorySegment vector = arena.allocate(16L * IOVEC, 8);
        private @Nullable MemorySegment copy;

        /** Room for what is not in native memory. */
        MemorySegment copy() {
            MemorySegment room = copy;
            if (room == null) {
                room = arena.allocate(COPY_BYTES, 8);
                copy = room;
            }
            return room;
        }

        /** The pieces as an array of {@code struct iovec}. */
        MemorySegment fill(MemorySegment memory, long[] offsets, long[] lengths, int pieces) {
            if (vector.byteSize() < (long) pieces * IOVEC) {
                vector = arena.allocate((long) MAX_PIECES * IOVEC, 8);
            }
            for (int i = 0; i < pieces; i++) {
                MemorySegment piece = memory.asSlice(offsets[i], lengths[i]);
                vector.set(ValueLayout.JAVA_LONG, (long) i * IOVEC, piece.address());
                vector.set(ValueLayout.JAVA_LONG, (long) i * IOVEC + 8, lengths[i]);
            }
            return vector;
        }
    }

    private static final ThreadLocal<Scratch> SCRATCH = ThreadLocal.withInitial(Scratch::new);

    private final int descriptor;
    private final AtomicInteger users = new AtomicInteger();

    /** The file's name until its {@link DataMap} has been looked for; null if it can have none. */
    private volatile @Nullable String mapName;

    private volatile @Nullable DataMap map;

    private HostFile(int descriptor) {
        this.descriptor = descriptor;
    }

    /** True where these calls exist, which is on Linux. */
    public static boolean available() {
        return Mmap.available();
    }

    /**
     * Opens a file that exists.
     *
     * @throws LinuxException when the kernel refuses
     */
    public static HostFile open(String path, boolean readOnly) {
        try (Arena arena = Arena.ofConfined()) {
            int flags = (readOnly ? 0 : O_RDWR) | O_CLOEXEC;
            HostFile file =
                    new HostFile((int) OPEN.call(arena.allocateFrom(path).address(), flags));
            return readOnly ? file.withMapOf(path) : file;
        }
    }

    /** Lets a file that is open only for reading use the {@link DataMap} beside its path. */
    public HostFile withMapOf(String path) {
        mapName = path;
        return this;
    }

    /** Takes over a descriptor. */
    static HostFile adopt(int descriptor) {
        return new HostFile(descriptor);
    }

    int descriptor() {
        return descriptor;
    }

    /** The name under which this process can look at the open file. */
    public String procPath() {
        return "/proc/self/fd/" + descriptor;
    }

    /**
     * Reads into pieces of native memory, one behind the other.
     *
     * @param offsets of the pieces in {@code memory}
     * @param lengths of the pieces, in bytes
     * @param count how many pieces; those behind {@link #MAX_PIECES} are left out
     * @return bytes read, 0 at the end of the file
     * @throws LinuxException when the kernel refuses
     */
    public long read(
            long position, MemorySegment memory, long[] offsets, long[] lengths, int count) {
        return transfer(PREADV, "preadv", position, memory, offsets, lengths, count);
    }

    /**
     * Like {@link #read}, but only what the host has in memory: {@code preadv2(2)} with {@code
     * RWF_NOWAIT}.
     *
     * @return bytes read; 0 if it would have to wait, cannot tell, or fails
     */
    public long readNow(
            long position, MemorySegment memory, long[] offsets, long[] lengths, int count) {
        MethodHandle call = PREADV_NOWAIT;
        return call == null
                ? 0
                : Math.max(0, call(call, position, memory, offsets, lengths, count));
    }

    /**
     * Fills a segment of native memory.
     *
     * @return bytes read; fewer than it has only at the end of the file
     * @throws LinuxException when the kernel refuses
     */
    public long readAll(long position, MemorySegment target) {
        long done = 0;
        while (done < target.byteSize()) {
            long[] rest = {target.byteSize() - done};
            long n = read(position + done, target, new long[] {done}, rest, 1);
            if (n == 0) {
                break;
            }
            done += n;
        }
        return done;
    }

    /** Writes pieces of native memory; else like {@link #read}. */
    public long write(
            long position, MemorySegment memory, long[] offsets, long[] lengths, int count) {
        return transfer(PWRITEV, "pwritev", position, memory, offsets, lengths, count);
    }

    /**
     * Writes all of a segment of native memory.
     *
     * @throws LinuxException when the kernel refuses
     */
    public void writeAll(long position, MemorySegment source) {
        for (long done = 0; done < source.byteSize(); ) {
            long[] rest = {source.byteSize() - done};
            done += write(position + done, source, new long[] {done}, rest, 1);
        }
    }

    private long transfer(
            MethodHandle call,
            String name,
            long position,
            MemorySegment memory,
            long[] offsets,
            long[] lengths,
            int count) {
        for (; ; ) {
            long n = call(call, position, memory, offsets, lengths, count);
            if (n >= 0) {
                return n;
            }
            if (n != -EINTR) {
                throw new LinuxException(name, (int) -n);
            }
        }
    }

    /** One call of a function of the type {@link #VECTORED}: what it returns, or minus errno. */
    private long call(
            MethodHandle function,
            long position,
            MemorySegment memory,
            long[] offsets,
            long[] lengths,
            int count) {
        Scratch scratch = SCRATCH.get();
        int pieces = Math.min(count, MAX_PIECES);
        MemorySegment vector = scratch.fill(memory, offsets, lengths, pieces);
        acquire();
        try {
            long n =
                    (long)
                            function.invokeExact(
                                    scratch.errno, descriptor, vector, pieces, position, memory);
            return n >= 0 ? n : -Libc.errno(scratch.errno);
        } catch (Throwable e) {
            throw Libc.unexpected(e);
        } finally {
            release();
        }
    }

    /**
     * Reads into memory that is not native, by way of a copy.
     *
     * @return bytes read, which may be fewer than there is room for; 0 at the end of the file
     * @throws LinuxException when the kernel refuses
     */
    public long readCopy(long position, MemorySegment target) {
        MemorySegment copy = SCRATCH.get().copy();
        long[] most = {Math.min(target.byteSize(), copy.byteSize())};
        long bytes = read(position, copy, new long[1], most, 1);
        MemorySegment.copy(copy, 0, target, 0, bytes);
        return bytes;
    }

    /**
     * Writes memory that is not native, by way of a copy.
     *
     * @return bytes written, which may be fewer than there are
     * @throws LinuxException when the kernel refuses
     */
    public long writeCopy(long position, MemorySegment source) {
        MemorySegment copy = SCRATCH.get().copy();
        long bytes = Math.min(source.byteSize(), copy.byteSize());
        MemorySegment.copy(source, 0, copy, 0, bytes);
        return write(position, copy, new long[1], new long[] {bytes}, 1);
    }

    /**
     * The file's length in bytes now, or a block device's size.
     *
     * @throws LinuxException when the kernel refuses
     */
    public long length() {
        return LibcFunction.checked("lseek", seek(0, SEEK_END));
    }

    /**
     * Where the next byte is that may be something else than a hole.
     *
     * @return the position itself if the file system cannot tell, -1 if holes are all that follows
     */
    public long nextData(long position) {
        if (map() instanceof DataMap known) {
            return position < length() ? known.nextData(position) : -1;
        }
        long found = seek(position, SEEK_DATA);
        return found >= 0 ? found : found == -ENXIO ? -1 : position;
    }

    /** Returns the start of the next hole or the end of the file; {@code position} if unknown. */
    public long nextHole(long position) {
        if (map() instanceof DataMap known) {
            long end = length();
            return position < end ? Math.min(end, known.nextHole(position)) : position;
        }
        long found = seek(position, SEEK_HOLE);
        return found >= 0 ? found : position;
    }

    /** Whether the file system reports a hole in this file. Some never do. */
    public boolean reportsHoles() {
        long hole = seek(0, SEEK_HOLE);
        return hole >= 0 && hole < length();
    }

    private @Nullable DataMap map() {
        if (mapName instanceof String path) {
            if (seek(0, SEEK_END) >= DataMap.MIN_FILE_BYTES && !reportsHoles()) {
                map = readMap(path);
            }
            mapName = null;
        }
        return map;
    }

    /** Judges the map by the open file, since another one may have taken the name. */
    private @Nullable DataMap readMap(String path) {
        try {
            return DataMap.read(
                    Path.of(path),
                    Files.readAttributes(Path.of(procPath()), BasicFileAttributes.class));
        } catch (IOException e) {
            return null;
        }
    }

    /** Returns the bytes of the file that are not holes. */
    public long dataBytes() {
        if (!reportsHoles()) {
            acquire();
            try {
                return Math.min(length(), FileCalls.status(descriptor).blocks() * 512);
            } finally {
                release();
            }
        }
        long bytes = 0;
        for (long at = nextData(0), hole;
                at >= 0 && (hole = nextHole(at)) > at;
                at = nextData(hole)) {
            bytes += hole - at;
        }
        return bytes;
    }

    /**
     * Makes the file this long; what is new is a hole.
     *
     * @throws LinuxException when the kernel refuses
     */
    public void setLength(long bytes) {
        LibcFunction.checked("ftruncate", result(FTRUNCATE, bytes));
    }

    /** What {@code lseek} returns, or minus errno; nothing here uses the position it leaves. */
    private long seek(long offset, int whence) {
        return result(LSEEK, offset, whence);
    }

    /** What a function of the descriptor and more returns, or minus errno. */
    private long result(LibcFunction function, long... more) {
        long[] arguments = new long[more.length + 1];
        arguments[0] = descriptor;
        System.arraycopy(more, 0, arguments, 1, more.length);
        acquire();
        try {
            return function.result(arguments);
        } finally {
            release();
        }
    }

    /**
     * Makes a range read as zero; the file's length stays.
     *
     * @param mode {@link #PUNCH_HOLE} or {@link #ZERO_RANGE}
     * @return false if the file system has no such operation
     * @throws LinuxException when it fails otherwise
     */
    public boolean allocate(int mode, long offset, long bytes) {
        long result = result(FALLOCATE, mode | KEEP_SIZE, offset, bytes);
        if (result == -EOPNOTSUPP || result == -ENOSYS) {
            return false;
        }
        LibcFunction.checked("fallocate", result);
        return true;
    }

    /**
     * Has this file hold what another one holds now; they share its space until one of them is
     * written ({@code ioctl_ficlone(2)}).
     *
     * @return false if the file system cannot, so that nothing has changed
     */
    public boolean share(HostFile other) {
        return result(Clone.IOCTL, FICLONE, other.descriptor) == 0;
    }

    /** Few need it, and a call of another shape takes time to set up. */
    private static final class Clone {
        static final LibcFunction IOCTL = LibcFunction.variadic("ioctl");
    }

    /**
     * Makes data durable, and of the file's attributes what reading it back takes.
     *
     * @throws LinuxException when it fails
     */
    public void sync() {
        LibcFunction.checked("fdatasync", result(FDATASYNC));
    }

    private void acquire() {
        if ((users.incrementAndGet() & CLOSED) != 0) {
            release();
            throw new LinuxException("using a closed file", EBADF);
        }
    }

    private void release() {
        if (users.decrementAndGet() == CLOSED) {
            closeDescriptor();
        }
    }

    private void closeDescriptor() {
        // Only one comes from "closed and unused" to "gone".
        if (users.compareAndSet(CLOSED, CLOSED | CLOSED >> 1)) {
            LibcFunction.close(descriptor);
        }
    }

    @Override
    public void close() {
        int before = users.getAndUpdate(n -> n | CLOSED);
        if (before == 0) {
            closeDescriptor();
        }
    }
}
