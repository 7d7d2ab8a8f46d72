package io.queztl.cluster.checkpoint;

import io.queztl.api.control.Mirroring.Position;
import io.queztl.api.control.VmStream;
import io.queztl.cluster.peer.Peers;
import io.queztl.store.checkpoint.Checkpoint;
import io.queztl.store.checkpoint.CheckpointCopy;
import io.queztl.store.checkpoint.Lineage;
import java.io.IOException;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/** The service by which a node keeps checkpoints for other members. {@code vm} is a VM's id. */
public interface CheckpointPeer extends Peers.Vital {
    /**
     * A checkpoint on a holder.
     *
     * @param current the latest time at which the VM was known to equal it
     * @param reach how far its journal continues it; null if it is of no stream
     */
    record Held(Checkpoint checkpoint, Instant current, @Nullable Position reach) {}

    /** Returns the node's checkpoint of a VM; null if it has none, or a damaged one. */
    @Nullable Checkpoint checkpoint(String vm) throws IOException;

    /** Returns the lineage of the node's own folder of a VM; null unless it is on this node. */
    @Nullable Lineage lineage(String vm) throws IOException;

    /** Notes that a VM still equalled one of its checkpoints at a time. Nothing is written. */
    void confirm(String vm, long sequence, Instant time);

    /** See {@link CheckpointCopy#hashes}. */
    CheckpointCopy.@Nullable Hashes hashes(String vm, long sequence, String key, int from)
            throws IOException;

    /**
     * Opens a {@link Download} for the messages of a {@link DeltaSender}. The node has received the
     * checkpoint's contents.
     *
     * @param parent see {@link CheckpointCopy#begin}
     * @throws CommandException unless the sender has the VM in that epoch
     */
    VmStream receive(String vm, String sender, long epoch, Checkpoint next, @Nullable Long parent)
            throws IOException, InterruptedException;

    /**
     * Opens a {@link Download} for the changes after a position, while this node restores the VM.
     */
    VmStream receiveJournal(String vm, long epoch, Position after) throws IOException;

    /** Refuses lower epochs from now on, and returns what the node has then. */
    @Nullable Held fence(String vm, long epoch) throws IOException;

    /** Sends the node's checkpoint and journal to a member that is restoring the VM in an epoch. */
    void forward(String vm, String target, long epoch) throws IOException, InterruptedException;

    /** See {@link CheckpointRecovery#restore}. */
    void restore(String vm, CheckpointRecovery.Fenced fenced, long epoch)
            throws IOException, InterruptedException;
}
