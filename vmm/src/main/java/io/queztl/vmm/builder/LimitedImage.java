package io.queztl.vmm.builder;

import io.queztl.images.disk.DiskImage;
import io.queztl.images.disk.ForwardingImage;
import io.queztl.images.disk.ScatterList;
import java.io.IOException;
import java.lang.foreign.MemorySegment;

/** A disk that is no faster than it may be. */
final class LimitedImage extends ForwardingImage {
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
        image.write(offset, source);
    }

    @Override
    public void write(long offset, ScatterList source) throws IOException {
        take(source.bytes());
        image.write(offset, source);
    }
}
