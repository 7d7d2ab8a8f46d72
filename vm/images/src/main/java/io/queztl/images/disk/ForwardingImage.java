package io.queztl.images.disk;

import java.io.IOException;
import java.lang.foreign.MemorySegment;
import org.jspecify.annotations.Nullable;

/** An image that passes every call on to another one; who extends it changes what it has to. */
public abstract class ForwardingImage implements DiskImage {
    /** The other one, closed with this one. */
    protected final DiskImage image;

    /**
     * @param image closed with this one
     */
    protected ForwardingImage(DiskImage image) {
        this.image = image;
    }

    @Override
    public long size() {
        return image.size();
    }

    @Override
    public ImageFormat format() {
        return image.format();
    }

    @Override
    public boolean readOnly() {
        return image.readOnly();
    }

    @Override
    public int allocationUnit() {
        return image.allocationUnit();
    }

    @Override
    public int blockSize() {
        return image.blockSize();
    }

    @Override
    public boolean remote() {
        return image.remote();
    }

    @Override
    public void read(long offset, MemorySegment target) throws IOException {
        image.read(offset, target);
    }

    @Override
    public void read(long offset, ScatterList target) throws IOException {
        image.read(offset, target);
    }

    @Override
    public boolean readNow(long offset, ScatterList target) {
        return image.readNow(offset, target);
    }

    @Override
    public void write(long offset, MemorySegment source) throws IOException {
        image.write(offset, source);
    }

    @Override
    public void write(long offset, ScatterList source) throws IOException {
        image.write(offset, source);
    }

    @Override
    public void flush() throws IOException {
        image.flush();
    }

    @Override
    public boolean discards() {
        return image.discards();
    }

    @Override
    public void discard(long offset, long length) throws IOException {
        image.discard(offset, length);
    }

    @Override
    public void writeZeroes(long offset, long length, boolean mayUnmap) throws IOException {
        image.writeZeroes(offset, length, mayUnmap);
    }

    @Override
    public void resize(long newSize) throws IOException {
        image.resize(newSize);
    }

    @Override
    public long zeroRun(long offset, long length) throws IOException {
        return image.zeroRun(offset, length);
    }

    @Override
    public @Nullable String deleted() {
        return image.deleted();
    }

    @Override
    public ImageInfo info() throws IOException {
        return image.info();
    }

    @Override
    public void close() throws IOException {
        image.close();
    }
}
