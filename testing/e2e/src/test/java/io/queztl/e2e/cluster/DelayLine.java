package io.queztl.e2e.cluster;

import io.queztl.linux.LinuxException;
import io.queztl.linux.Tap;
import java.io.IOException;
import java.io.OutputStream;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/**
 * A cable with a delay, for kernels without netem: a process that creates two TAP interfaces in its
 * network namespace, and passes frames between them until its input ends.
 */
final class DelayLine {
    private static final int FRAME_BYTES = 1 << 17;
    private static final int QUEUED_FRAMES = 4096;

    private static final class Frame {
        final long due;
        final byte[] bytes;

        Frame(long due, byte[] bytes) {
            this.due = due;
            this.bytes = bytes;
        }
    }

    private DelayLine() {}

    /** The arguments are the names of the interfaces, and the milliseconds in each direction. */
    public static void main(String[] arguments) throws IOException {
        Tap one = Tap.open(arguments[0], false);
        Tap other = Tap.open(arguments[1], false);
        long delay = TimeUnit.MILLISECONDS.toNanos(Long.parseLong(arguments[2]));
        connect(one, other, delay);
        connect(other, one, delay);
        System.in.transferTo(OutputStream.nullOutputStream());
    }

    private static void connect(Tap from, Tap to, long delay) {
        BlockingQueue<Frame> frames = new ArrayBlockingQueue<>(QUEUED_FRAMES);
        Thread.ofPlatform().daemon().start(() -> receive(from, frames, delay));
        Thread.ofPlatform().daemon().start(() -> deliver(frames, to));
    }

    private static void receive(Tap tap, BlockingQueue<Frame> frames, long delay) {
        MemorySegment buffer = Arena.global().allocate(FRAME_BYTES);
        while (true) {
            int length = tap.read(buffer);
            if (length == 0) {
                tap.await();
            } else {
                // A full queue drops the frame, as a switch does.
                frames.offer(
                        new Frame(
                                System.nanoTime() + delay,
                                buffer.asSlice(0, length).toArray(ValueLayout.JAVA_BYTE)));
            }
        }
    }

    private static void deliver(BlockingQueue<Frame> frames, Tap tap) {
        MemorySegment buffer = Arena.global().allocate(FRAME_BYTES);
        try {
            while (true) {
                Frame frame = frames.take();
                while (frame.due - System.nanoTime() > 0) {
                    LockSupport.parkNanos(frame.due - System.nanoTime());
                }
                buffer.copyFrom(MemorySegment.ofArray(frame.bytes));
                try {
                    tap.write(buffer, frame.bytes.length);
                } catch (LinuxException e) {
                    // The other interface is not up yet.
                }
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
