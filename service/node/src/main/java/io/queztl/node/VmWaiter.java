package io.queztl.node;

import io.queztl.api.VmExit;
import io.queztl.store.vm.RunWatch;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmRun;
import java.io.File;
import java.nio.file.Files;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Waits for the end of a VM's run. */
final class VmWaiter {
    private static final int POLL_MILLIS = 20;

    /** For so long the lock is tested more often: a poll is a large part of a short run. */
    private static final int EAGER_SPAN_MILLIS = 1000;

    /** The files of a running VM are read this often, and whenever its folder has changed. */
    private static final int REREAD_MILLIS = 1000;

    private static final int EAGER_MILLIS = 4;
    private static final int MOST_REMEMBERED = 10_000;

    /** The last exits of the VMs that this node removed, by id, oldest first; guarded by this. */
    private final LinkedHashMap<String, VmExit> removed = new LinkedHashMap<>();

    /** By the VM's id: counts down when the thread that polls for all waiters has news. */
    private final Map<String, CountDownLatch> polling = new ConcurrentHashMap<>();

    static VmExit exit(@Nullable VmRun run) {
        return run == null
                ? VmExit.UNKNOWN
                : new VmExit(run.status(), run.outcome(), run.commanded());
    }

    /** Remembers the exit of a VM that is about to be removed, for threads that still wait. */
    void removing(StoredVm vm) {
        VmExit exit = exit(vm.run());
        synchronized (this) {
            removed.putLast(vm.id(), exit);
            if (removed.size() > MOST_REMEMBERED) {
                removed.pollFirstEntry();
            }
        }
    }

    /** Waits until a persistent VM is not running. */
    VmExit awaitStopped(StoredVm vm) throws InterruptedException {
        RunWatch watch = new RunWatch(vm);
        while (watch.running()) {
            TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
        }
        watch.requireNotLeft();
        VmRun run = vm.run();
        return run == null ? afterRemoval(vm, VmExit.UNKNOWN) : exit(run);
    }

    /** See {@link LocalNode#awaitRun}. */
    VmExit awaitRun(StoredVm vm, long after) throws InterruptedException {
        VmExit seen = VmExit.UNKNOWN;
        RunWatch watch = new RunWatch(vm);
        long begun = System.nanoTime();
        while (Files.exists(vm.folder())) {
            VmRun run = vm.run();
            // After the run is read: one that has migrated looks killed.
            boolean running = watch.running();
            watch.requireNotLeft();
            if (run == null && vm.runDamage() != null && !vm.running()) {
                break;
            }
            if (run != null && run.number() > after && run.ended() != null) {
                seen = exit(run);
                if (!running) {
                    return seen;
                }
            }
            if (running) {
                boolean eager =
                        TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - begun)
                                < EAGER_SPAN_MILLIS;
                awaitChange(vm, eager ? EAGER_MILLIS : POLL_MILLIS);
            } else {
                TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
            }
        }
        watch.running();
        watch.requireNotLeft();
        return afterRemoval(vm, seen);
    }

    private void awaitChange(StoredVm vm, int step) throws InterruptedException {
        CountDownLatch own = new CountDownLatch(1);
        if (polling.putIfAbsent(vm.id(), own) instanceof CountDownLatch other) {
            boolean _ = other.await(REREAD_MILLIS, TimeUnit.MILLISECONDS);
            return;
        }
        try {
            // The caller has read the files a moment ago, and file times are coarse.
            long since = System.currentTimeMillis() - 2 * POLL_MILLIS;
            File folder = vm.folder().toFile();
            int waited = 0;
            do {
                TimeUnit.MILLISECONDS.sleep(step);
                waited += step;
            } while (waited < REREAD_MILLIS
                    && vm.running()
                    && (waited < POLL_MILLIS || folder.lastModified() < since));
        } finally {
            polling.remove(vm.id());
            own.countDown();
        }
    }

    private synchronized VmExit afterRemoval(StoredVm vm, VmExit otherwise) {
        return removed.getOrDefault(vm.id(), otherwise);
    }
}
