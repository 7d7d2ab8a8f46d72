package io.queztl.node;

import io.queztl.api.VmExit;
import io.queztl.base.process.Backoff;
import io.queztl.store.vm.RunWatch;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmRun;
import java.nio.file.Files;
import java.util.LinkedHashMap;
import java.util.Objects;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Waits for the end of a VM's run. */
final class VmWaiter {
    private static final int POLL_MILLIS = 20;

    /** A runner that is killed changes no file, so its lock is tested this often. */
    private static final int LOCK_MILLIS = 100;

    /** The files of a running VM are read this often, and whenever its folder has changed. */
    private static final int REREAD_MILLIS = 1000;

    private static final int MOST_REMEMBERED = 10_000;

    /** The last exits of the VMs that this node removed, by id, oldest first; guarded by this. */
    private final LinkedHashMap<String, VmExit> removed = new LinkedHashMap<>();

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
        Backoff ending = null;
        while (Files.exists(vm.folder())) {
            CountDownLatch change = FolderChanges.next(vm.folder());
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
                // The runner releases its lock soon after it has recorded the end.
                ending = Objects.requireNonNullElseGet(ending, () -> new Backoff(2));
                ending.sleep();
            } else if (running && change != null) {
                awaitChange(vm, change);
            } else {
                TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
            }
        }
        watch.running();
        watch.requireNotLeft();
        return afterRemoval(vm, seen);
    }

    private static void awaitChange(StoredVm vm, CountDownLatch change)
            throws InterruptedException {
        for (int waited = 0; waited < REREAD_MILLIS; waited += LOCK_MILLIS) {
            if (change.await(LOCK_MILLIS, TimeUnit.MILLISECONDS) || !vm.running()) {
                return;
            }
        }
    }

    private synchronized VmExit afterRemoval(StoredVm vm, VmExit otherwise) {
        return removed.getOrDefault(vm.id(), otherwise);
    }
}
