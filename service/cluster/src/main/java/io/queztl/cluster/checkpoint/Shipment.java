package io.queztl.cluster.checkpoint;

import io.queztl.api.control.Mirroring.Position;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.cluster.content.ContentPeer;
import io.queztl.cluster.content.ContentSender;
import io.queztl.cluster.content.GuestSupply;
import io.queztl.cluster.content.TransferMeter;
import io.queztl.cluster.content.Upload;
import io.queztl.cluster.member.Cluster;
import io.queztl.store.checkpoint.Checkpoint;
import io.queztl.store.checkpoint.CheckpointCopy;
import io.queztl.store.checkpoint.DeltaSender;
import io.queztl.store.journal.JournalFormat;
import io.queztl.store.transfer.Content;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Brings the checkpoints of one VM to one other node. */
final class Shipment {
    private final Cluster cluster;
    private final String vm;
    private final String node;
    private final CheckpointPeer peer;
    private final TransferMeter meter = new TransferMeter(0, (_, _) -> {});

    /**
     * What a node has received before a checkpoint.
     *
     * @param spec the VM's description for that node
     */
    record Supplied(String spec, Map<String, Content> contents) {}

    /** The last check before a checkpoint is committed. */
    @FunctionalInterface
    interface Check {
        void run() throws IOException;
    }

    Shipment(Cluster cluster, String vm, String node) {
        this.cluster = cluster;
        this.vm = vm;
        this.node = node;
        peer = cluster.peers().service(node, CheckpointPeer.class);
    }

    /** Makes the transfer in progress and all later ones fail. Any thread may call. */
    void cancel() {
        meter.cancel();
    }

    CheckpointPeer peer() {
        return peer;
    }

    /** Sends the kernel, the image and the unchanging files, as far as the node lacks them. */
    Supplied supply(VmSpec spec, boolean withImage, Map<String, Path> contents, Predicate<Path> own)
            throws IOException, InterruptedException {
        VmSpec supplied = new GuestSupply(cluster).supplyStored(node, spec, withImage, meter);
        ContentSender sender =
                new ContentSender(
                        cluster.home(), cluster.peers().service(node, ContentPeer.class), meter);
        return new Supplied(
                VmSpecJson.write(supplied.named(null), cluster.home()), sender.send(contents, own));
    }

    /** Sends the changes that continue a holder's checkpoint, if there are any. */
    void sendJournal(CheckpointCopy copy, Checkpoint stored, long epoch)
            throws IOException, InterruptedException {
        if (stored.position() instanceof Position after && !after.equals(copy.reach())) {
            Upload.send(
                    peer.receiveJournal(vm, epoch, after),
                    meter,
                    out ->
                            copy.replay(
                                    stored,
                                    (number, change) ->
                                            out.send(JournalFormat.encode(number, change))));
        }
    }

    /**
     * Sends a checkpoint, and returns once the node has stored it durably.
     *
     * @param parent the node's present checkpoint; null if it has none
     * @param epoch the one that entitles this node to send
     */
    void send(
            Checkpoint next,
            @Nullable Checkpoint parent,
            long epoch,
            List<DeltaSender.Source> sources,
            Check check)
            throws IOException, InterruptedException {
        Long sequence = parent == null ? null : parent.sequence();
        DeltaSender.Holder holder =
                (key, from) -> sequence == null ? null : peer.hashes(vm, sequence, key, from);
        Upload.send(
                peer.receive(vm, cluster.self(), epoch, next, sequence),
                meter,
                out -> {
                    new DeltaSender(holder, out).send(sources, parent);
                    check.run();
                });
    }
}
