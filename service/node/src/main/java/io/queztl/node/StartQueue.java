package io.queztl.node;

import java.io.IOException;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Limits how many VMs start at a time; the others wait in arrival order. Started all at once, they
 * would compete for the CPUs, and each start would take as long as all of them together.
 */
public final class StartQueue {
    private static final int LEAST_AT_ONCE = 2;

    /** A start that takes longer is waiting for something else than CPUs, such as a download. */
    private static final int TURN_SECONDS = 60;

    private final @Nullable Semaphore turns;
    private final int mostWaiting;
    private final AtomicInteger waiting = new AtomicInteger();

    /** The starts of persistent VMs that wait or are under way; guarded by this. */
    private final Set<Ticket> tickets = new HashSet<>();

    /** Work that starts VMs. */
    @FunctionalInterface
    public interface Work<T> {
        /** Does the work. */
        T run() throws IOException, InterruptedException;
    }

    private static final class Ticket {
        private final String id;
        private boolean launching;

        Ticket(String id) {
            this.id = id;
        }
    }

    /**
     * Creates a queue with limits.
     *
     * @param atOnce how many VMs start at a time; 0 for one per host CPU, and at least 2
     * @param mostWaiting how many more may wait; see {@link #isFull}
     */
    public StartQueue(int atOnce, int mostWaiting) {
        int usual = Math.max(LEAST_AT_ONCE, Runtime.getRuntime().availableProcessors());
        this.turns = new Semaphore(atOnce == 0 ? usual : atOnce, true);
        this.mostWaiting = mostWaiting;
    }

    private StartQueue() {
        turns = null;
        mostWaiting = Integer.MAX_VALUE;
    }

    /** Returns a queue in which no start waits. */
    public static StartQueue unlimited() {
        return new StartQueue();
    }

    /** Returns whether so many starts wait that the caller should refuse another one. */
    public boolean isFull() {
        return waiting.get() >= mostWaiting;
    }

    /** Returns the number of waiting starts at which the queue is full. */
    public int mostWaiting() {
        return mostWaiting;
    }

    /** Runs the start of a persistent VM in its turn, unless {@link #cancel} comes first. */
    void start(String id, Consumer<String> progress, Work<?> launch)
            throws IOException, InterruptedException {
        Ticket ticket = new Ticket(id);
        synchronized (this) {
            tickets.add(ticket);
        }
        try {
            inTurn(
                    progress,
                    () -> {
                        if (begin(ticket)) {
                            launch.run();
                        }
                        return ticket;
                    });
        } finally {
            synchronized (this) {
                tickets.remove(ticket);
            }
        }
    }

    private synchronized boolean begin(Ticket ticket) {
        ticket.launching = tickets.contains(ticket);
        return ticket.launching;
    }

    /** Cancels the waiting starts of a VM; returns whether there were any. */
    synchronized boolean cancel(String id) {
        return tickets.removeIf(ticket -> ticket.id.equals(id) && !ticket.launching);
    }

    /** Returns whether a start of the VM has left the queue and is not yet complete. */
    synchronized boolean isLaunching(String id) {
        for (Ticket ticket : tickets) {
            if (ticket.launching && ticket.id.equals(id)) {
                return true;
            }
        }
        return false;
    }

    /** Runs work that starts VMs in its turn. */
    public <T> T inTurn(Consumer<String> progress, Work<T> work)
            throws IOException, InterruptedException {
        Semaphore limited = turns;
        if (limited == null) {
            return work.run();
        }
        int ahead = waiting.getAndIncrement();
        try {
            // Unlike tryAcquire(), this does not overtake the waiting threads.
            if (!limited.tryAcquire(0, TimeUnit.SECONDS)) {
                progress.accept("waits for its turn to start, behind %d others".formatted(ahead));
                limited.acquire();
            }
        } finally {
            waiting.decrementAndGet();
        }
        AtomicBoolean released = new AtomicBoolean();
        Runnable release =
                () -> {
                    if (released.compareAndSet(false, true)) {
                        limited.release();
                    }
                };
        CompletableFuture.delayedExecutor(TURN_SECONDS, TimeUnit.SECONDS).execute(release);
        try {
            return work.run();
        } finally {
            release.run();
        }
    }
}
