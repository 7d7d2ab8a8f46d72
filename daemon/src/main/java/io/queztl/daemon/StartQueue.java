package io.queztl.daemon;

import io.queztl.store.vm.StoredVm;
import java.io.IOException;
import java.nio.file.Files;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;

/**
 * Has only so many VMs start at a time. The others wait, first come, first served: all at once they
 * would take each other's CPU, and every start as long as all of them.
 */
final class StartQueue {
    private static final int LEAST_AT_ONCE = 2;

    /** Who has not started by then waits for something else than CPUs, such as a download. */
    private static final int TURN_SECONDS = 60;

    private final int mostWaiting;
    private final Semaphore turns;
    private final AtomicInteger waiting = new AtomicInteger();

    /** Ids of VMs that are to start, and not to be stopped before. */
    private final Set<String> wanted = ConcurrentHashMap.newKeySet();

    /** What is done in a turn. */
    @FunctionalInterface
    interface Work<T> {
        T run() throws IOException, InterruptedException;
    }

    /**
     * @param atOnce how many start at a time; 0 for one on each of the host's CPUs, and 2 at least
     * @param mostWaiting how many more may wait
     */
    StartQueue(int atOnce, int mostWaiting) {
        int usual = Math.max(LEAST_AT_ONCE, Runtime.getRuntime().availableProcessors());
        this.turns = new Semaphore(atOnce == 0 ? usual : atOnce, true);
        this.mostWaiting = mostWaiting;
    }

    /** Refuses one more if too many wait. */
    void admit() throws Problem {
        if (waiting.get() >= mostWaiting) {
            throw new Problem(
                    503,
                    ("%d starts wait for their turn, which is the most; ask again later, or"
                                    + " start the daemon with a larger --waiting.")
                            .formatted(mostWaiting));
        }
    }

    /**
     * Starts a VM when it is its turn, unless it runs or {@link #cancel} was called before.
     *
     * @param progress told how far it is, a line each
     */
    void start(StoredVm vm, Consumer<String> progress) throws IOException, InterruptedException {
        boolean _ = wanted.add(vm.id());
        boolean _ =
                inTurn(
                        progress,
                        () -> {
                            boolean now = wanted.remove(vm.id());
                            if (now && !vm.running() && Files.exists(vm.description())) {
                                Starter.start(vm, progress);
                            }
                            return now;
                        });
    }

    /** Somebody wants a VM to be stopped, or gone: if it waits for its turn, it has none. */
    void cancel(StoredVm vm) {
        boolean _ = wanted.remove(vm.id());
    }

    /** Does what starts VMs when it is its turn. */
    <T> T inTurn(Consumer<String> progress, Work<T> work) throws IOException, InterruptedException {
        int before = waiting.getAndIncrement();
        try {
            if (!turns.tryAcquire(0, TimeUnit.SECONDS)) {
                progress.accept("waits for its turn to start, behind %d others".formatted(before));
                turns.acquire();
            }
        } finally {
            int _ = waiting.decrementAndGet();
        }
        AtomicBoolean over = new AtomicBoolean();
        Runnable next =
                () -> {
                    if (over.compareAndSet(false, true)) {
                        turns.release();
                    }
                };
        CompletableFuture.delayedExecutor(TURN_SECONDS, TimeUnit.SECONDS).execute(next);
        try {
            return work.run();
        } finally {
            next.run();
        }
    }
}
