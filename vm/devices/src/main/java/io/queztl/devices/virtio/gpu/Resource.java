package io.queztl.devices.virtio.gpu;

import io.queztl.devices.screen.Area;
import io.queztl.devices.screen.Picture;
import io.queztl.machine.state.Bytes;
import java.lang.foreign.MemorySegment;
import org.jspecify.annotations.Nullable;

/** A 2D resource: a picture in the host's memory, into which the guest transfers from its own. */
final class Resource {
    private final int format;
    private final PixelOrder order;
    private final Picture picture;
    private @Nullable Backing backing;

    /**
     * The picture as it was last saved, until it changes: a pause asks for the state repeatedly.
     */
    private @Nullable Bytes packed;

    /** Creates a black one, of a size that the caller has bounded. */
    Resource(int format, int width, int height) throws GpuException {
        this.format = format;
        order = PixelOrder.of(format);
        picture = new Picture(width, height);
    }

    Picture picture() {
        return picture;
    }

    @Nullable Backing backing() {
        return backing;
    }

    void backing(@Nullable Backing pages) {
        backing = pages;
    }

    /** Checks that an area lies within the picture. */
    void check(Area area) throws GpuException {
        if (!area.isWithin(picture.width(), picture.height())) {
            throw GpuException.invalid("%s is outside its resource".formatted(area));
        }
    }

    /**
     * Copies an area from the backing, whose rows are as long as the picture's.
     *
     * @param offset of the area's first pixel in the backing
     */
    void transfer(Area area, long offset) throws GpuException {
        check(area);
        Backing source = backing;
        if (source == null) {
            throw new GpuException(GpuLayout.UNSPECIFIED, "a transfer without backing");
        }
        if (area.isEmpty()) {
            return;
        }
        long stride = (long) picture.width() * Integer.BYTES;
        long rowBytes = (long) area.width() * Integer.BYTES;
        if (!source.has(offset, (area.height() - 1) * stride + rowBytes)) {
            throw GpuException.invalid("a transfer beyond the backing");
        }
        packed = null;
        MemorySegment target = MemorySegment.ofArray(picture.pixels());
        for (int row = 0; row < area.height(); row++) {
            int first = (area.y() + row) * picture.width() + area.x();
            source.read(
                    offset + row * stride, target.asSlice((long) first * Integer.BYTES, rowBytes));
            order.convert(picture.pixels(), first, area.width());
        }
    }

    VirtioGpuState.Resource2d state(int id) {
        if (packed == null) {
            packed = PixelRuns.pack(picture.pixels());
        }
        return new VirtioGpuState.Resource2d(
                id,
                format,
                picture.width(),
                picture.height(),
                packed,
                backing == null ? null : backing.entries());
    }

    /** Replaces the pixels with those of a state. */
    void restore(Bytes pixels) {
        PixelRuns.unpack(pixels, picture.pixels());
        packed = pixels;
    }
}
