package io.queztl.store.checkpoint;

import io.queztl.api.CheckpointInfo;
import io.queztl.base.CommandException;
import io.queztl.linux.DurableFiles;
import io.queztl.store.vm.StoredDefinition;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmFile;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * What the daemon of a VM's node last knew of its checkpoints. It is in the VM's folder, so that
 * commands can show it without the daemon.
 *
 * @param taken each of the nodes has all that the guest had written by then; null if none has
 * @param problem why a checkpoint cannot be taken or sent
 * @param synchronous see {@link CheckpointInfo#synchronous}
 */
public record CheckpointStatus(
        @Nullable Instant taken,
        List<String> nodes,
        @Nullable String problem,
        boolean synchronous) {
    private static final String FILE = ".checkpoint.json";
    private static final Duration NEXT_LIMIT = Duration.ofSeconds(10);
    private static final Duration POLL = Duration.ofMillis(50);

    /** Returns the status of a VM; null if it has none. */
    public static @Nullable CheckpointStatus read(StoredVm vm) {
        try {
            return VmFile.read(vm.folder().resolve(FILE), CheckpointStatus.class);
        } catch (IOException e) {
            return null; // the daemon writes it again
        }
    }

    /**
     * Waits until the holders have a VM's present settings, which travel only in checkpoints, and
     * warns if they do not get them. It returns at once unless the VM's flushes wait for them, too.
     */
    public static void awaitNext(StoredVm vm) {
        Instant changed = Instant.now();
        long end = System.nanoTime() + NEXT_LIMIT.toNanos();
        while (info(vm) instanceof CheckpointInfo now
                && now.synchronous()
                && now.taken() instanceof String taken
                && Instant.parse(taken).isBefore(changed)) {
            if (end - System.nanoTime() < 0 || Thread.currentThread().isInterrupted()) {
                vm.warn(
                        CheckpointStatus.class,
                        "the change has not reached all of its other nodes",
                        new TimeoutException(
                                Objects.requireNonNullElse(
                                        now.problem(), "no checkpoint has completed")),
                        "until it has, a failover may undo it; see 'queztl inspect'");
                return;
            }
            LockSupport.parkNanos(POLL.toNanos());
        }
    }

    /** Replaces the file, without a sync. */
    public void write(StoredVm vm) throws IOException {
        DurableFiles.writeUnsynced(vm.folder().resolve(FILE), VmFile.text(this));
    }

    /** Returns what users see of a VM; null unless it fails over. */
    public static @Nullable CheckpointInfo info(StoredVm vm) {
        try {
            if (!StoredDefinition.placement(vm).failsOver()) {
                return null;
            }
        } catch (CommandException e) {
            return null; // a start reports the damage
        }
        return read(vm) instanceof CheckpointStatus status
                ? status.info(Instant.now())
                : CheckpointInfo.NONE;
    }

    private CheckpointInfo info(Instant now) {
        return new CheckpointInfo(
                Objects.toString(taken, null),
                taken == null ? null : Math.max(0, Duration.between(taken, now).toSeconds()),
                nodes,
                problem,
                synchronous);
    }
}
