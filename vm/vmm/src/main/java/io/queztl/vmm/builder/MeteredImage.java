package io.queztl.vmm.builder;

import io.queztl.images.disk.DiskImage;
import io.queztl.images.disk.ForwardingImage;
import io.queztl.images.disk.ScatterList;
import io.queztl.machine.time.TrafficMeter;
import java.io.IOException;
import java.lang.foreign.MemorySegment;

/** A disk whose requests are counted, with the time that limits have them wait. */
final class MeteredImage extends ForwardingImage {
    private final TrafficMeter reads;
    private final TrafficMeter writes;
    private final TrafficMeter flushes;

    MeteredImage(DiskImage image, String disk, Meters meters) {
        super(image);
        reads = meters.of(disk, "read");
        writes = meters.of(disk, "write");
        flushes = meters.of(disk, "flush");
    }

    @Override
    public void read(long offset, MemorySegment target) throws IOException {
        long start = System.nanoTime();
        image.read(offset, target);
        reads.add(start, target.byteSize());
    }

    @Override
    public void read(long offset, ScatterList target) throws IOException {
        long start = System.nanoTime();
        image.read(offset, target);
        reads.add(start, target.bytes());
    }

    @Override
    public boolean readNow(long offset, ScatterList target) {
        long start = System.nanoTime();
        boolean done = image.readNow(offset, target);
        if (done) {
            reads.add(start, target.bytes());
        }
        return done;
    }

    @Override
    public void write(long offset, MemorySegment source) throws IOException {
        long start = System.nanoTime();
        image.write(offset, source);
        writes.add(start, source.byteSize());
    }

    @Override
    public void write(long offset, ScatterList source) throws IOException {
        long start = System.nanoTime();
        image.write(offset, source);
        writes.add(start, source.bytes());
    }

    @Override
    public void flush() throws IOException {
        long start = System.nanoTime();
        image.flush();
        flushes.add(start, 0);
    }
}
