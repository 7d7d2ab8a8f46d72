package io.queztl.images.disk;

import io.queztl.linux.Reasons;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.BitSet;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import org.jspecify.annotations.Nullable;

/**
 * An image that can be copied as of one moment while it is being written. While a {@link
 * MomentCopy} is in progress, a change first saves the old content. Otherwise a change costs a
 * shared lock and a record of its location, so that a later copy can be incremental. Reads have no
 * overhead.
 */
public final class CopyBeforeWrite extends ForwardingImage {
    private final Object resizing = new Object();
    private volatile @Nullable OldContent old;

    /** Each change holds the read lock, so that a {@link FrozenImage} can begin between changes. */
    private final ReadWriteLock gate = new ReentrantReadWriteLock();

    private final Lock changing = gate.readLock();

    /** Null until the image is first frozen. */
    private volatile @Nullable ChangeLog log;

    private final Object notes = new Object();

    // guarded by notes

    /** Units that have changed since the image was opened, or since the copy that was kept last. */
    private BitSet changed = new BitSet();

    /** Units that have changed since the current copy began; that copy may or may not be kept. */
    private BitSet later = new BitSet();

    private @Nullable OldContent begun;

    /**
     * @param image closed with this one
     */
    public CopyBeforeWrite(DiskImage image) {
        super(image);
    }

    /**
     * Prepares a copy. The image does not notice before {@link MomentCopy#begin}.
     *
     * @param file a new qcow2 image, made by then
     * @throws ImageException if such an image cannot be copied: the end of an error message that
     *     says why
     */
    public MomentCopy copyTo(Path file) throws ImageException {
        CopyFiles files = CopyFiles.of(stored(), file);
        if (stored() instanceof RbdImage remote) {
            try {
                return new MomentCopy(this, files, new OldContent(remote, remote.allocatedUnits()));
            } catch (IOException e) {
                throw new ImageException(Reasons.withFile(e));
            }
        }
        OldContent.Below below = files.based() ? OldContent.Below.LOWEST : OldContent.Below.NOTHING;
        return new MomentCopy(this, files, new OldContent(stored(), below));
    }

    /**
     * Prepares an incremental copy: an overlay of an earlier one with only the changes since.
     *
     * @param file a new qcow2 image, which exists by then
     * @param earlier a copy in the same folder: the last one passed to {@link MomentCopy#keep keep}
     *     or, if there was none, the image's content when it was opened
     */
    public MomentCopy copyTo(Path file, Path earlier) throws ImageException {
        CopyFiles files = CopyFiles.over(earlier, file);
        return new MomentCopy(this, files, new OldContent(stored(), OldContent.Below.EARLIER));
    }

    /** The image in its own format, whose files and tables a copy examines. */
    private DiskImage stored() {
        return image instanceof MigratableImage migratable ? migratable.stored() : image;
    }

    /** From now on, what changes the image has this keep what it held. */
    void begin(OldContent content) {
        synchronized (resizing) {
            if (old != null) {
                throw new IllegalStateException("the image is already being copied");
            }
            synchronized (notes) {
                content.begin((BitSet) changed.clone());
                later = new BitSet();
                begun = content;
            }
            old = content;
        }
    }

    /** Stops tracking this old content, if it was being tracked. */
    void forget(OldContent content) {
        synchronized (resizing) {
            if (old == content) {
                old = null;
            }
        }
    }

    /** The next copy can do with what has changed since this one. */
    void keep(OldContent content) {
        synchronized (notes) {
            if (begun != content) {
                throw new IllegalStateException("another copy has started since");
            }
            changed = later;
            later = new BitSet();
            begun = null;
        }
    }

    /** Returns the lock that waits for the changes in progress, and holds back new ones. */
    Lock exclusive() {
        return gate.writeLock();
    }

    boolean isLogged() {
        return log != null;
    }

    /** Returns the log of changes. The first call starts it, and needs {@link #exclusive}. */
    ChangeLog log() {
        ChangeLog started = log;
        if (started == null) {
            started = new ChangeLog();
            log = started;
        }
        return started;
    }

    private void change(long offset, long length) {
        long end = Math.min(offset + length, size());
        if (offset < 0 || length <= 0 || offset >= end) {
            return;
        }
        // Larger disks cannot be copied.
        int first = (int) Math.min(Integer.MAX_VALUE - 1, offset / OldContent.UNIT);
        int last = (int) Math.min(Integer.MAX_VALUE - 1, (end - 1) / OldContent.UNIT);
        synchronized (notes) {
            changed.set(first, last + 1);
            if (begun != null) {
                later.set(first, last + 1);
            }
        }
        ChangeLog started = log;
        if (started != null) {
            started.change(first, last);
        }
        OldContent content = old;
        if (content != null) {
            content.keep(offset, length);
        }
    }

    @Override
    public void write(long offset, MemorySegment source) throws IOException {
        changing.lock();
        try {
            change(offset, source.byteSize());
            image.write(offset, source);
        } finally {
            changing.unlock();
        }
    }

    @Override
    public void write(long offset, ScatterList source) throws IOException {
        changing.lock();
        try {
            change(offset, source.bytes());
            image.write(offset, source);
        } finally {
            changing.unlock();
        }
    }

    @Override
    public void discard(long offset, long length) throws IOException {
        changing.lock();
        try {
            change(offset, length);
            image.discard(offset, length);
        } finally {
            changing.unlock();
        }
    }

    @Override
    public void writeZeroes(long offset, long length, boolean mayUnmap) throws IOException {
        changing.lock();
        try {
            change(offset, length);
            image.writeZeroes(offset, length, mayUnmap);
        } finally {
            changing.unlock();
        }
    }

    @Override
    public void resize(long newSize) throws IOException {
        changing.lock();
        try {
            synchronized (resizing) {
                if (newSize >= 0 && newSize < image.size()) {
                    change(newSize, image.size() - newSize);
                }
                image.resize(newSize);
            }
        } finally {
            changing.unlock();
        }
    }

    /** A copy that is not whole by now fails. */
    @Override
    public void close() throws IOException {
        OldContent content = old;
        if (content != null) {
            content.stop("the disk was closed before the copy was complete");
        }
        image.close();
    }
}
