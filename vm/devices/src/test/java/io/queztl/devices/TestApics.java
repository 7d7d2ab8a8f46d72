package io.queztl.devices;

import io.queztl.machine.irq.ExternalInterrupts;
import io.queztl.machine.irq.LocalApics;
import io.queztl.machine.irq.LocalApicsState;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.IntConsumer;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Processors that take every message for them, in the order in which they come, and the 8259's
 * interrupts at the first of them.
 */
public final class TestApics implements LocalApics {
    private static final long PATIENCE_SECONDS = 60;

    private final List<Queue<Integer>> arrived;
    private final Semaphore changed = new Semaphore(0);
    private volatile IntConsumer endOfInterrupt = vector -> {};
    private volatile @Nullable ExternalInterrupts external;
    private volatile String message = "";

    /** Makes some processors, with the ids 0 and up. */
    public TestApics(int processors) {
        arrived =
                IntStream.range(0, processors)
                        .<Queue<Integer>>mapToObj(i -> new ConcurrentLinkedQueue<>())
                        .toList();
    }

    @Override
    public boolean deliver(long address, int data) {
        message = "%x:%x".formatted(address, data);
        int destination = (int) (address >>> 12) & 0xff;
        if (destination >= arrived.size()) {
            return false;
        }
        arrived.get(destination).add(data & 0xff);
        changed.release();
        return true;
    }

    /** Address and data of the last message. */
    public String message() {
        return message;
    }

    /** The next interrupt's vector at a processor, or -1 if there is none. */
    public int next(int processor) {
        ExternalInterrupts e = external;
        if (processor == 0 && e != null && e.pending()) {
            return e.acknowledge();
        }
        Integer vector = arrived.get(processor).poll();
        return vector == null ? -1 : vector;
    }

    /** Waits for the next interrupt as HLT does, and takes it. */
    public int halt(int processor) throws InterruptedException {
        int vector = next(processor);
        while (vector < 0) {
            if (!changed.tryAcquire(PATIENCE_SECONDS, TimeUnit.SECONDS)) {
                throw new AssertionError("no interrupt came");
            }
            vector = next(processor);
        }
        return vector;
    }

    /** Ends a level-triggered interrupt. */
    public void end(int vector) {
        endOfInterrupt.accept(vector);
    }

    @Override
    public void external(ExternalInterrupts controller) {
        external = controller;
    }

    @Override
    public void externalChanged() {
        changed.release();
    }

    @Override
    public void onEndOfInterrupt(IntConsumer listener) {
        endOfInterrupt = listener;
    }

    @Override
    public void nmi() {}

    @Override
    public LocalApicsState state() {
        return new LocalApicsState(List.of());
    }

    @Override
    public void restore(LocalApicsState state) {}
}
