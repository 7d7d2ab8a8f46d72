package io.queztl.devices.virtio.block;

import io.queztl.images.disk.DiskImage;
import io.queztl.images.disk.ForwardingImage;
import io.queztl.images.disk.ScatterList;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * A disk image that counts flushes and reads at once, and can have its requests fail or wait for
 * each other.
 */
final class TroubledImage extends ForwardingImage {
    final AtomicInteger flushes = new AtomicInteger();
    final AtomicInteger readsNow = new AtomicInteger();
    volatile boolean failing;

    /** Nothing is in the host's memory. */
    volatile boolean asleep;

    volatile @Nullable CyclicBarrier meeting;

    /** What a flush waits for. */
    volatile @Nullable CountDownLatch flushGate;

    TroubledImage(DiskImage image) {
        super(image);
    }

    private void trouble() throws IOException {
        if (failing) {
            throw new IOException("no space left");
        }
        CyclicBarrier barrier = meeting;
        if (barrier != null) {
            try {
                barrier.await(10, TimeUnit.SECONDS);
            } catch (Exception e) {
                throw new IOException("the others did not come", e);
            }
        }
    }

    @Override
    public boolean remote() {
        return meeting != null;
    }

    @Override
    public void read(long offset, MemorySegment target) throws IOException {
        trouble();
        image.read(offset, target);
    }

    @Override
    public void read(long offset, ScatterList target) throws IOException {
        trouble();
        image.read(offset, target);
    }

    @Override
    public boolean readNow(long offset, ScatterList target) {
        boolean done = !failing && meeting == null && !asleep && image.readNow(offset, target);
        if (done) {
            readsNow.incrementAndGet();
        }
        return done;
    }

    @Override
    public void write(long offset, MemorySegment source) throws IOException {
        trouble();
        image.write(offset, source);
    }

    @Override
    public void write(long offset, ScatterList source) throws IOException {
        trouble();
        image.write(offset, source);
    }

    @Override
    public void flush() throws IOException {
        flushes.incrementAndGet();
        if (failing) {
            throw new IOException("no space left");
        }
        CountDownLatch gate = flushGate;
        if (gate != null) {
            try {
                gate.await();
            } catch (InterruptedException e) {
                throw new IOException(e);
            }
        }
        image.flush();
    }

    @Override
    public void discard(long offset, long length) throws IOException {
        trouble();
        image.discard(offset, length);
    }

    @Override
    public void writeZeroes(long offset, long length, boolean mayUnmap) throws IOException {
        trouble();
        image.writeZeroes(offset, length, mayUnmap);
    }
}
