package io.queztl.images.disk;

import io.queztl.linux.DataMap;
import io.queztl.linux.FileLocks;
import io.queztl.linux.HostFile;
import io.queztl.linux.LinuxException;
import io.queztl.linux.OwnProcess;
import java.io.Closeable;
import java.io.EOFException;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.channels.OverlappingFileLockException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * A locked file or block device. A writer has it alone, readers share it, between processes (record
 * locks) and inside this one. Record locks of a process vanish when it closes any descriptor of the
 * file, so all readers here share one channel, and a file in use is never opened a second time.
 */
final class ImageFile implements Closeable {
    /** The byte whose lock signals to QEMU that no other process may write. */
    private static final long QEMU_NO_OTHER_WRITER = 201;

    /** The byte that a QEMU locks while it may write. */
    private static final long QEMU_WRITER = 101;

    private static final long CHUNK = 1 << 30;

    private static final Map<Object, Shared> IN_USE = new HashMap<>();

    private static final class Shared {
        final FileChannel channel;
        final @Nullable HostFile host;
        final boolean readOnly;

        /** The file's known length in bytes; no other process is allowed to truncate it. */
        final AtomicLong extent = new AtomicLong();

        int users = 1;

        /** Null while all its users are {@link #unlocked}. */
        @Nullable FileLock lock;

        /** Another process has truncated the file regardless, so its content is unknown. */
        volatile boolean cut;

        Shared(FileChannel channel, @Nullable HostFile host, boolean readOnly) {
            this.channel = channel;
            this.host = host;
            this.readOnly = readOnly;
        }

        void close() throws IOException {
            if (host != null) {
                host.close();
            }
            channel.close();
        }
    }

    private final Path path;
    private final Object key;
    private final Shared shared;
    private boolean closed;

    private ImageFile(Path path, Object key, Shared shared) {
        this.path = path;
        this.key = key;
        this.shared = shared;
    }

    static ImageFile open(Path path, boolean readOnly) throws IOException {
        return open(path, readOnly, true);
    }

    /** Opens a file for reading, whatever other processes do with it. */
    static ImageFile unlocked(Path path) throws IOException {
        return open(path, true, false);
    }

    private static ImageFile open(Path path, boolean readOnly, boolean locked) throws IOException {
        try {
            return openShared(path, readOnly, locked);
        } catch (NoSuchFileException e) {
            throw new ImageException("the image " + path + " does not exist");
        } catch (AccessDeniedException e) {
            throw new ImageException("cannot open the image " + path + ": permission denied");
        }
    }

    private static ImageFile openShared(Path path, boolean readOnly, boolean locked)
            throws IOException {
        BasicFileAttributes attributes = Files.readAttributes(path, BasicFileAttributes.class);
        if (attributes.isDirectory()) {
            throw new ImageException("the image " + path + " is a folder");
        }
        Object fileKey = attributes.fileKey();
        Object key = fileKey == null ? path.toRealPath() : fileKey;
        synchronized (IN_USE) {
            Shared shared = IN_USE.get(key);
            if (shared != null) {
                if (!readOnly || !shared.readOnly) {
                    throw inUse(path, readOnly);
                }
                if (locked && shared.lock == null) {
                    shared.lock = lock(path, shared);
                }
                shared.users++;
                return new ImageFile(path, key, shared);
            }
            FileChannel channel =
                    readOnly
                            ? FileChannel.open(path, StandardOpenOption.READ)
                            : FileChannel.open(
                                    path, StandardOpenOption.READ, StandardOpenOption.WRITE);
            boolean done = false;
            try {
                shared = new Shared(channel, host(path, key, readOnly), readOnly);
                shared.lock = locked ? lock(path, shared) : null;
                shared.extent.set(attributes.isRegularFile() ? channel.size() : 0);
                IN_USE.put(key, shared);
                done = true;
                return new ImageFile(path, key, shared);
            } finally {
                if (!done && shared != null) {
                    shared.close();
                } else if (!done) {
                    channel.close();
                }
            }
        }
    }

    private static FileLock lock(Path path, Shared file) throws IOException {
        FileLock lock;
        try {
            lock =
                    file.readOnly
                            ? file.channel.tryLock(QEMU_NO_OTHER_WRITER, 1, true)
                            : file.channel.tryLock();
        } catch (OverlappingFileLockException e) {
            lock = null;
        }
        if (lock == null) {
            throw inUse(path, file.readOnly);
        }
        FileLocks.Range writing =
                new FileLocks.Range(FileLocks.Kind.WRITE, QEMU_WRITER, QEMU_WRITER);
        if (file.readOnly && file.host != null && FileLocks.conflict(file.host, writing) != null) {
            lock.release();
            throw inUse(path, true);
        }
        return lock;
    }

    /** Takes the lock again, after this process has closed another descriptor of the file. */
    void relock() throws IOException {
        synchronized (IN_USE) {
            if (shared.lock instanceof FileLock lost) {
                lost.release();
                shared.lock = lock(path, shared);
            }
        }
    }

    /**
     * Opens a descriptor for the file; null if the host lacks support. It is closed with the
     * channel and no earlier, because closing it releases the locks.
     */
    private static @Nullable HostFile host(Path path, Object key, boolean readOnly)
            throws IOException {
        if (!HostFile.available()) {
            return null;
        }
        HostFile file;
        try {
            file = HostFile.open(path.toString(), readOnly);
        } catch (LinuxException e) {
            throw new ImageException("cannot open the image " + path + ": " + e.getMessage());
        }
        BasicFileAttributes opened =
                Files.readAttributes(Path.of(file.procPath()), BasicFileAttributes.class);
        if (opened.fileKey() != null && !key.equals(opened.fileKey())) {
            file.close();
            throw new ImageException(
                    "the image " + path + " was replaced while it was being opened");
        }
        return file;
    }

    private static ImageException inUse(Path path, boolean readOnly) {
        return new ImageException(
                "the image "
                        + path
                        + " is in use: "
                        + (readOnly
                                ? "it is open for writing elsewhere"
                                : "writing needs exclusive access, and it is open elsewhere"));
    }

    Path path() {
        return path;
    }

    /** Whether its path still names this file. */
    boolean inPlace() {
        try {
            Object now = Files.readAttributes(path, BasicFileAttributes.class).fileKey();
            return now == null || key.equals(now);
        } catch (IOException e) {
            return false;
        }
    }

    /**
     * Gives the file one more name.
     *
     * @return false if it has lost its own, or its file system has no such thing there
     */
    boolean link(Path name) {
        try {
            if (!Files.isRegularFile(path)) {
                return false;
            }
            Files.createLink(name, path.toRealPath());
            BasicFileAttributes linked = Files.readAttributes(name, BasicFileAttributes.class);
            if (key.equals(linked.fileKey())) {
                DataMap.copy(path, name);
                return true;
            }
            // Another file has taken its name since it was opened.
            Files.delete(name);
            return false;
        } catch (IOException | UnsupportedOperationException e) {
            return false;
        }
    }

    /**
     * Creates a copy-on-write clone of the file.
     *
     * @return false if the host cannot clone to that location
     */
    boolean share(Path copy) throws IOException {
        HostFile host = shared.host;
        if (host == null) {
            return false;
        }
        Files.createFile(copy);
        boolean done = false;
        try (HostFile target = HostFile.open(copy.toString(), false)) {
            done = target.share(host);
        } catch (LinuxException e) {
            throw new IOException(e.getMessage(), e);
        } finally {
            if (!done) {
                Files.delete(copy);
            }
        }
        return done;
    }

    /** The length that a regular file is known to have, without asking the host. */
    long knownLength() {
        return shared.extent.get();
    }

    /** Bytes; those of the device for a block device. */
    long length() throws IOException {
        long n = shared.channel.size();
        if (n == 0 && !Files.isRegularFile(path)) {
            n = deviceSize();
        }
        return n;
    }

    /** Linux tells a block device's size by seeking to its end, which a channel does not offer. */
    private long deviceSize() throws IOException {
        long low = 0;
        long high = 1;
        ByteBuffer one = ByteBuffer.allocate(1);
        while (high > 0 && shared.channel.read(one.clear(), high - 1) == 1) {
            low = high;
            high <<= 1;
        }
        if (high <= 0) {
            throw new ImageException("cannot determine the size of the image " + path);
        }
        while (high - low > 1) {
            long middle = (low + high) >>> 1;
            if (shared.channel.read(one.clear(), middle - 1) == 1) {
                low = middle;
            } else {
                high = middle;
            }
        }
        return low;
    }

    /** Fills all pieces; what is past the end of the file is zero. */
    void read(long offset, ScatterList target) throws IOException {
        HostFile host = shared.host;
        if (host == null || !target.memory().isNative()) {
            long at = offset;
            for (int i = 0; i < target.count(); i++) {
                readByCopy(at, target.piece(i));
                at += target.length(i);
            }
            return;
        }
        ScatterList left = target;
        long at = offset;
        while (left.bytes() > 0) {
            long known = known();
            long n;
            try {
                n = host.read(at, left.memory(), left.offsets(), left.lengths(), left.count());
            } catch (LinuxException e) {
                throw failed("read", e);
            }
            if (n == 0) {
                checkEnd(at, known);
                left.zero();
                return;
            }
            at += n;
            left = left.slice(n, left.bytes() - n);
        }
    }

    /** Fills all pieces if the host has that in memory; else false, and they may hold anything. */
    boolean readNow(long offset, ScatterList target) {
        HostFile host = shared.host;
        return host != null
                && target.memory().isNative()
                && host.readNow(
                                offset,
                                target.memory(),
                                target.offsets(),
                                target.lengths(),
                                target.count())
                        == target.bytes();
    }

    /** Writes all pieces. */
    void write(long offset, ScatterList source) throws IOException {
        HostFile host = shared.host;
        if (host == null || !source.memory().isNative()) {
            long at = offset;
            for (int i = 0; i < source.count(); i++) {
                write(at, source.piece(i));
                at += source.length(i);
            }
            return;
        }
        checkLength(host);
        ScatterList left = source;
        long at = offset;
        while (left.bytes() > 0) {
            long n;
            try {
                n = host.write(at, left.memory(), left.offsets(), left.lengths(), left.count());
            } catch (LinuxException e) {
                throw notWritten(e);
            }
            if (n == 0) {
                throw new EOFException("the image " + path + " accepts no more data");
            }
            at += n;
            written(at);
            left = left.slice(n, left.bytes() - n);
        }
    }

    /** What is sure to be in the file before a request begins. */
    private long known() throws IOException {
        if (shared.cut) {
            throw cut();
        }
        return shared.extent.get();
    }

    private void written(long end) {
        if (shared.extent.get() < end) {
            shared.extent.accumulateAndGet(end, Math::max);
        }
    }

    /** The file ends at {@code end}: an error if it was longer before. */
    private void checkEnd(long end, long known) throws IOException {
        if (end < known) {
            shared.cut = true;
            throw cut();
        }
    }

    /** A write behind the new end would make a file that was cut off look whole again. */
    private void checkLength(HostFile host) throws IOException {
        long known = known();
        if (known > 0) {
            checkEnd(host.length(), known);
        }
    }

    private ImageException cut() {
        return new ImageException(
                "the image %s was truncated by another program while it was in use"
                        .formatted(path));
    }

    private IOException failed(String what, LinuxException e) {
        return new IOException(
                "the image %s cannot be %s: %s".formatted(path, what, e.getMessage()));
    }

    /** What a write that failed throws; one that may succeed later says so. */
    private IOException notWritten(LinuxException e) {
        return switch (e.errno()) {
            case LinuxException.ENOSPC ->
                    new NoRoomException(
                            "the host has no space left for the disk " + path,
                            "free some space in " + existingFolder());
            case LinuxException.EDQUOT ->
                    new NoRoomException(
                            "this user's quota leaves no space for the disk " + path,
                            "free some space in " + existingFolder());
            case LinuxException.EFBIG ->
                    new NoRoomException(
                            ("the disk %s has reached the size limit of 'ulimit -f' or of its file"
                                            + " system")
                                    .formatted(path),
                            "raise the limit with 'prlimit --fsize=unlimited --pid %d'"
                                    .formatted(OwnProcess.pid()));
            default -> failed("written", e);
        };
    }

    /** The image itself may be deleted by now, with its folder. */
    private Path existingFolder() {
        Path folder = path.toAbsolutePath().normalize().getParent();
        while (folder != null && folder.getParent() != null && !Files.isDirectory(folder)) {
            folder = folder.getParent();
        }
        return folder == null ? path : folder;
    }

    /** Reads all of the segment; what is past the end of the file is zero. */
    void read(long offset, MemorySegment target) throws IOException {
        if (target.isNative()) {
            read(offset, ScatterList.of(target));
        } else {
            readByCopy(offset, target);
        }
    }

    private void readByCopy(long offset, MemorySegment target) throws IOException {
        long n = target.byteSize();
        for (long done = 0; done < n; done += CHUNK) {
            MemorySegment part = target.asSlice(done, Math.min(CHUNK, n - done));
            ByteBuffer buffer = part.asByteBuffer();
            while (buffer.hasRemaining()) {
                long known = known();
                int got = readSome(buffer, offset + done + buffer.position());
                if (got < 0) {
                    checkEnd(offset + done + buffer.position(), known);
                    part.asSlice(buffer.position()).fill((byte) 0);
                    break;
                }
            }
        }
    }

    /** An interrupt would close the channel for all readers of the file in this process. */
    private int readSome(ByteBuffer buffer, long offset) throws IOException {
        HostFile host = shared.host;
        if (host == null) {
            return shared.channel.read(buffer, offset);
        }
        try {
            int got = (int) host.readCopy(offset, MemorySegment.ofBuffer(buffer));
            buffer.position(buffer.position() + got);
            return got == 0 ? -1 : got;
        } catch (LinuxException e) {
            throw failed("read", e);
        }
    }

    void write(long offset, MemorySegment source) throws IOException {
        HostFile host = shared.host;
        if (host == null) {
            writeByChannel(offset, source);
        } else if (source.isNative()) {
            write(offset, ScatterList.of(source));
        } else {
            checkLength(host);
            long n = source.byteSize();
            for (long done = 0; done < n; ) {
                try {
                    done += host.writeCopy(offset + done, source.asSlice(done));
                } catch (LinuxException e) {
                    throw notWritten(e);
                }
                written(offset + done);
            }
        }
    }

    private void writeByChannel(long offset, MemorySegment source) throws IOException {
        long n = source.byteSize();
        for (long done = 0; done < n; done += CHUNK) {
            ByteBuffer buffer = source.asSlice(done, Math.min(CHUNK, n - done)).asByteBuffer();
            while (buffer.hasRemaining()) {
                if (shared.channel.write(buffer, offset + done + buffer.position()) <= 0) {
                    throw new EOFException("the image " + path + " accepts no more data");
                }
            }
        }
    }

    /**
     * Gives a range's space back, so that it reads as zero, inside the file's length.
     *
     * @return false if the host cannot do that here
     */
    boolean punch(long offset, long length) {
        HostFile host = shared.host;
        if (host == null || length == 0) {
            return host != null;
        }
        try {
            return host.allocate(HostFile.PUNCH_HOLE, offset, length);
        } catch (LinuxException e) {
            return false;
        }
    }

    /** Whether {@link #punch} works, tried on what lies behind the end of a regular file. */
    boolean canPunch() {
        try {
            return Files.isRegularFile(path) && punch(length() + 4095 & -4096, 4096);
        } catch (IOException e) {
            return false;
        }
    }

    /**
     * Returns the length in bytes, at most {@code length}, of the hole at the offset; 0 if there is
     * none or it cannot be determined.
     */
    long hole(long offset, long length) {
        HostFile host = shared.host;
        if (host == null || length <= 0 || shared.cut) {
            return 0;
        }
        try {
            long data = host.nextData(offset);
            // With no data behind it: only as far as the file is known to go.
            long end = data < 0 ? host.length() : data;
            return Math.clamp(end - offset, 0, length);
        } catch (LinuxException e) {
            return 0;
        }
    }

    /**
     * Makes a range read as zero; its space stays.
     *
     * @param keepHoles where zeros have to be written, skip the parts that are zero already
     */
    void writeZeroes(long offset, long length, boolean keepHoles) throws IOException {
        HostFile host = shared.host;
        if (host != null && length >= 4096) {
            checkLength(host);
            try {
                if (host.allocate(HostFile.ZERO_RANGE, offset, length)) {
                    return;
                }
            } catch (LinuxException e) {
                throw notWritten(e);
            }
        }
        MemorySegment zeroes = MemorySegment.ofArray(new byte[(int) Math.min(length, 1 << 18)]);
        MemorySegment present =
                MemorySegment.ofArray(new byte[keepHoles ? (int) zeroes.byteSize() : 0]);
        for (long done = 0; done < length; done += zeroes.byteSize()) {
            MemorySegment part = zeroes.asSlice(0, Math.min(zeroes.byteSize(), length - done));
            if (keepHoles) {
                MemorySegment old = present.asSlice(0, part.byteSize());
                read(offset + done, old);
                if (old.mismatch(part) < 0) {
                    continue;
                }
            }
            write(offset + done, part);
        }
    }

    /** As {@link DiskImage#deleted}. */
    @Nullable String deleted() {
        HostFile host = shared.host;
        if (host == null) {
            return null;
        }
        try {
            Object links = Files.getAttribute(Path.of(host.procPath()), "unix:nlink");
            String left = host.procPath().replace("self", "" + OwnProcess.pid());
            return !Integer.valueOf(0).equals(links)
                    ? null
                    : ("the image %s was deleted or replaced while in use, and will be lost when"
                                    + " it is closed; save it with 'cp %s NEWFILE'")
                            .formatted(path, left);
        } catch (IOException | UnsupportedOperationException e) {
            return null;
        }
    }

    void force() throws IOException {
        HostFile host = shared.host;
        if (host == null) {
            shared.channel.force(false);
            return;
        }
        checkLength(host);
        try {
            host.sync();
        } catch (LinuxException e) {
            throw failed("flushed", e);
        }
    }

    /** Makes the file this long; a block device cannot change. */
    void setLength(long length) throws IOException {
        if (!Files.isRegularFile(path)) {
            throw new ImageException("the image " + path + " is a device: its size is fixed");
        }
        HostFile host = shared.host;
        if (host != null) {
            shared.extent.set(Math.min(length, known()));
            try {
                host.setLength(length);
            } catch (LinuxException e) {
                throw notWritten(e);
            }
            shared.extent.set(length);
            return;
        }
        long now = shared.channel.size();
        if (length < now) {
            shared.channel.truncate(length);
        } else if (length > now) {
            shared.channel.write(ByteBuffer.allocate(1), length - 1);
        }
    }

    @Override
    public void close() throws IOException {
        synchronized (IN_USE) {
            if (closed) {
                return;
            }
            closed = true;
            if (--shared.users == 0) {
                IN_USE.remove(key, shared);
                shared.close();
            }
        }
    }

    static boolean inside(long offset, long length, long size) {
        return offset >= 0 && length >= 0 && offset <= size && length <= size - offset;
    }

    static void checkRange(String name, long offset, long length, long size) throws IOException {
        if (!inside(offset, length, size)) {
            throw new IOException(
                    "a request for %d bytes at %d is outside the %d bytes of %s"
                            .formatted(length, offset, size, name));
        }
    }
}
