package io.queztl.cluster.migration;

import io.queztl.api.Node;
import io.queztl.api.SnapshotInfo;
import io.queztl.api.cluster.DrainResult;
import io.queztl.api.cluster.MigrationOptions;
import io.queztl.api.cluster.MigrationProgress;
import io.queztl.api.resource.VolumeInfo;
import io.queztl.base.CommandException;
import io.queztl.cluster.content.DataPeer;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.state.Member;
import io.queztl.cluster.state.VmRecord;
import java.io.IOException;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Moves the snapshots and the unused volumes of a node whose VMs have been drained. */
final class DataDrain {
    private final Cluster cluster;
    private final String node;
    private final long bytesPerSecond;
    private final Consumer<MigrationProgress> progress;
    private final Map<String, String> moved = new TreeMap<>();
    private final Map<String, String> left = new TreeMap<>();

    @FunctionalInterface
    private interface Move {
        void to(String target) throws IOException, InterruptedException;
    }

    DataDrain(
            Cluster cluster,
            String node,
            MigrationOptions options,
            Consumer<MigrationProgress> progress) {
        this.cluster = cluster;
        this.node = node;
        bytesPerSecond = options.bytesPerSecond();
        this.progress = progress;
    }

    /** Returns the result for the VMs, with what has become of the other data. */
    DrainResult run(DrainResult vms) throws InterruptedException {
        Node source = cluster.peers().service(node, Node.class);
        DataPeer sender = cluster.peers().service(node, DataPeer.class);
        for (VolumeInfo volume : source.volumes().list()) {
            String name = volume.name();
            if (volume.holdsData() && source.volumes().users(name).isEmpty()) {
                move(
                        "volume '%s'".formatted(name),
                        null,
                        target -> sender.sendVolume(name, target, bytesPerSecond, progress));
            }
        }
        for (SnapshotInfo snapshot : source.snapshots().list()) {
            String what = "snapshot '%s'".formatted(snapshot.name());
            if (vms.failed().containsKey(snapshot.vm())) {
                left.put(what, "its VM stays.");
            } else {
                move(
                        what,
                        nodeOf(snapshot),
                        target ->
                                sender.sendSnapshot(
                                        snapshot.name(), target, bytesPerSecond, progress));
            }
        }
        return new DrainResult(
                vms.migrated(), vms.failed(), vms.anchoredConnections(), moved, left, false);
    }

    private @Nullable String nodeOf(SnapshotInfo snapshot) {
        return cluster.store().current().vms().values().stream()
                .filter(record ->
                        snapshot.vmId() == null
                                ? record.name().equals(snapshot.vm())
                                : record.id().equals(snapshot.vmId()))
                .map(VmRecord::node)
                .findAny()
                .orElse(null);
    }

    /** Tries the nodes in one order, so that data which belongs together stays together. */
    private void move(String what, @Nullable String preferred, Move move)
            throws InterruptedException {
        List<String> targets =
                cluster.store().current().members().values().stream()
                        .filter(member -> !member.drained())
                        .map(Member::name)
                        .filter(name ->
                                name.equals(cluster.self()) || cluster.health().apply(name) != null)
                        .sorted(
                                Comparator.<String, Boolean>comparing(
                                                name -> !name.equals(preferred))
                                        .thenComparing(Comparator.naturalOrder()))
                        .toList();
        String reason = null;
        for (String target : targets) {
            try {
                move.to(target);
                moved.put(what, target);
                return;
            } catch (IOException | CommandException e) {
                reason = Objects.requireNonNullElse(reason, String.valueOf(e.getMessage()));
            }
        }
        left.put(what, Objects.requireNonNullElse(reason, "no other node can take it."));
    }
}
