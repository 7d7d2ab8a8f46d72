package io.queztl.vmm.builder;

import io.queztl.images.disk.DiskImage;
import io.queztl.images.disk.ForwardingImage;
import io.queztl.images.disk.ScatterList;
import java.io.IOException;
import java.lang.foreign.MemorySegment;

/** A disk that is no faster than it may be, and that changes only while the VM has its permit. */
final class LimitedImage extends ForwardingImage {
    private static final String NO_PERMIT = "the VM's lease has run out";

    private final Limiter limiter;

    LimitedImage(DiskImage image, Limiter limiter) {
        super(image);
        this.limiter = limiter;
    }

    private void take(long bytes) {
        limiter.diskOperations.take(1);
        limiter.diskBytes.take(bytes);
    }

    @Override
    public void read(long offset, MemorySegment target) throws IOException {
        take(target.byteSize());
        image.read(offset, target);
    }

    @Override
    public void read(long offset, ScatterList target) throws IOException {
        take(target.bytes());
        image.read(offset, target);
    }

    /** Never waits; a caller that must be throttled falls back to a blocking read. */
    @Override
    public boolean readNow(long offset, ScatterList target) {
        return !limiter.diskOperations.limits()
                && !limiter.diskBytes.limits()
                && image.readNow(offset, target);
    }

    @Override
    public void write(long offset, MemorySegment source) throws IOException {
        take(source.byteSize());
        awaitPermit();
        image.write(offset, source);
    }

    @Override
    public void write(long offset, ScatterList source) throws IOException {
        take(source.bytes());
        awaitPermit();
        image.write(offset, source);
    }

    @Override
    public void flush() throws IOException {
        awaitPermit();
        image.flush();
    }

    @Override
    public void discard(long offset, long length) throws IOException {
        awaitPermit();
        image.discard(offset, length);
    }

    @Override
    public void writeZeroes(long offset, long length, boolean mayUnmap) throws IOException {
        awaitPermit();
        image.writeZeroes(offset, length, mayUnmap);
    }

    @Override
    public void resize(long newSize) throws IOException {
        if (!limiter.getAsBoolean()) {
            throw new IOException(NO_PERMIT);
        }
        image.resize(newSize);
    }

    /** Closing writes metadata, so without the permit that is left to the end of the process. */
    @Override
    public void close() throws IOException {
        if (limiter.awaitPermit()) {
            image.close();
        }
    }

    private void awaitPermit() throws IOException {
        if (!limiter.awaitPermit()) {
            throw new IOException(NO_PERMIT);
        }
    }
}
