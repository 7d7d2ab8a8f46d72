package io.queztl.cluster.checkpoint;

import io.queztl.store.checkpoint.Lineage;
import io.queztl.store.vm.StoredVm;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** What a failover needs from the checkpoints of a VM. Each call may be repeated. */
public interface CheckpointRecovery {
    /**
     * The checkpoints that a VM can be restored from.
     *
     * @param newest the nodes that have the newest one; a restore there needs no network
     * @param older the other nodes with a recent one, in case the newest is damaged
     * @param taken the newest has all that the guest had written by then, by its node's clock
     * @param hasDiskData false if the VM has no local disk, so that no data is lost
     * @param lineage the latest of those that the nodes in {@code newest} have for the same content
     * @param lossless whether they have all that the guest has flushed
     * @param shortfall why they may not, although its flushes were to wait for them; a clause
     */
    record Fenced(
            List<String> newest,
            List<String> older,
            Instant taken,
            boolean hasDiskData,
            @Nullable Lineage lineage,
            boolean lossless,
            @Nullable String shortfall) {
        /** Returns what a failover at a time loses, as a clause; null if nothing. */
        public @Nullable String loss(Instant now) {
            if (lossless || !hasDiskData) {
                return null;
            }
            String span =
                    "what it wrote to local disks after %s (at most %d s)"
                            .formatted(
                                    taken,
                                    Math.max(0, Duration.between(taken, now).toSeconds()) + 1);
            return shortfall == null
                    ? span + " is lost"
                    : "%s may be lost, since %s".formatted(span, shortfall);
        }
    }

    /** How a folder compares with its VM's checkpoints. */
    enum Age {
        /** It has not been compared since the daemon started, or since it was replaced. */
        UNKNOWN,
        CURRENT,
        /** It has gone back in time. */
        OUTDATED
    }

    /** Returns at once what is known of a folder of this node. */
    Age age(StoredVm vm);

    /**
     * Compares a folder with the checkpoints of the holders that answer, unless its age is known.
     */
    void verify(StoredVm vm) throws InterruptedException;

    /**
     * Makes the holders that answer refuse checkpoints below an epoch, which must be committed.
     *
     * @param vm the VM's id
     * @throws CommandException if no holder with a recent checkpoint answers, or if flushed writes
     *     may be lost and no user has ordered that
     */
    Fenced fence(String vm, long epoch) throws InterruptedException;

    /**
     * Builds the stopped VM on any node, with its id and name, as {@code HERE} in an epoch. Does
     * nothing if the node has that already.
     *
     * @throws CommandException if the node has another folder of the VM, or one of its disks
     */
    void restore(String vm, Fenced fenced, String node, long epoch)
            throws IOException, InterruptedException;
}
