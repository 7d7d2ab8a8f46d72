package io.queztl.images.disk;

import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * An image whose changes also go to a {@link DiskMirror}, and whose flushes wait for it. A change
 * is made locally first. So a {@link FrozenImage} has all that the mirror had at its instant, and
 * at most one further change, which was in progress.
 */
public final class MirroredImage extends ForwardingImage {
    private static final byte[] NO_DATA = {};

    private final int number;
    private final Supplier<@Nullable DiskMirror> mirror;

    private volatile boolean closed;

    /** Gives overlapping changes the same order here and in the mirror. */
    private final Object ordering = new Object();

    /**
     * @param number see {@link DiskChange#disk}
     * @param mirror returns null until the machine has one
     */
    public MirroredImage(DiskImage image, int number, Supplier<@Nullable DiskMirror> mirror) {
        super(image);
        this.number = number;
        this.mirror = mirror;
    }

    /** See {@link DiskChange#disk}. */
    public int number() {
        return number;
    }

    /** Whether it needs a mirror; a disk on a server outlives this host by itself. */
    public boolean needsMirror() {
        return !readOnly() && !format().remote();
    }

    /** Whether it has been closed, with all its changes stored. */
    public boolean isClosed() {
        return closed;
    }

    @Override
    public void close() throws IOException {
        image.close();
        closed = true;
    }

    private @Nullable DiskMirror mirror() {
        return mirror.get() instanceof DiskMirror present && needsMirror() ? present : null;
    }

    @Override
    public void write(long offset, MemorySegment source) throws IOException {
        write(offset, ScatterList.of(source));
    }

    @Override
    public void write(long offset, ScatterList source) throws IOException {
        if (mirror() == null) {
            image.write(offset, source);
        }
        // If the mirror has appeared meanwhile, the write is repeated.
        if (mirror() instanceof DiskMirror to) {
            for (long done = 0; done < source.bytes(); done += DiskChange.MAX_BYTES) {
                // Both get a copy, since the guest can change its memory at any time.
                byte[] data = new byte[(int) Math.min(DiskChange.MAX_BYTES, source.bytes() - done)];
                source.slice(done, data.length).copyTo(MemorySegment.ofArray(data), 0);
                change(
                        new DiskChange(
                                number, DiskChange.Kind.WRITE, offset + done, data.length, data),
                        to);
            }
        }
    }

    @Override
    public void discard(long offset, long length) throws IOException {
        change(DiskChange.Kind.DISCARD, offset, length);
    }

    @Override
    public void writeZeroes(long offset, long length, boolean mayUnmap) throws IOException {
        change(mayUnmap ? DiskChange.Kind.UNMAP : DiskChange.Kind.ZEROES, offset, length);
    }

    @Override
    public void resize(long newSize) throws IOException {
        change(DiskChange.Kind.RESIZE, 0, newSize);
    }

    private void change(DiskChange.Kind kind, long offset, long length) throws IOException {
        DiskChange change = new DiskChange(number, kind, offset, length, NO_DATA);
        if (mirror() == null) {
            change.applyTo(image);
        }
        if (mirror() instanceof DiskMirror to) {
            change(change, to);
        }
    }

    private void change(DiskChange change, DiskMirror to) throws IOException {
        synchronized (ordering) {
            change.applyTo(image);
            to.append(change);
        }
    }

    @Override
    public void flush() throws IOException {
        DiskMirror to = mirror();
        long sync = to == null ? 0 : to.beginSync();
        image.flush();
        if (to != null) {
            to.awaitSync(sync);
        }
    }
}
