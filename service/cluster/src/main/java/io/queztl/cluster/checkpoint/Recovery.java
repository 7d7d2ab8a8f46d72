package io.queztl.cluster.checkpoint;

import io.queztl.api.control.Mirroring.Position;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.cluster.checkpoint.CheckpointRecovery.Age;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.state.CheckpointHolders.Holders;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.Quorum;
import io.queztl.cluster.state.VmRecord;
import io.queztl.store.checkpoint.Checkpoint;
import io.queztl.store.vm.StoredVm;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** The {@link CheckpointRecovery} of a member, which asks the holders. */
final class Recovery implements CheckpointRecovery {
    private final Cluster cluster;
    private final Ancestry ancestry;

    Recovery(Cluster cluster, Ancestry ancestry) {
        this.cluster = cluster;
        this.ancestry = ancestry;
    }

    @Override
    public Age age(StoredVm vm) {
        return ancestry.age(vm);
    }

    @Override
    public void verify(StoredVm vm) throws InterruptedException {
        ancestry.verify(vm);
    }

    @Override
    public Fenced fence(String vm, long epoch) throws InterruptedException {
        ClusterState state = cluster.store().latest();
        Holders holders = state.checkpoints().of(vm);
        Quorum quorum = state.checkpoints().quorum(vm);
        HolderPoll<CheckpointPeer.Held> poll =
                HolderPoll.ask(
                        cluster,
                        holders,
                        quorum == null || quorum.writer() == null ? List.of() : quorum.nodes(),
                        peer -> peer.fence(vm, epoch));
        Map<String, CheckpointPeer.Held> answers = poll.answers();
        if (holders.complete().stream().noneMatch(answers::containsKey)) {
            throw new CommandException(
                    ErrorCode.UNAVAILABLE,
                    holders.complete().isEmpty()
                            ? "the VM has no checkpoint on another node."
                            : "no recent checkpoint of the VM can be reached (%s)."
                                    .formatted(String.join("; ", poll.failures())));
        }
        Fenced fenced = choose(answers, holders.complete(), quorum);
        if (state.vms().get(vm) instanceof VmRecord record
                && state.failovers().mustWait(record, fenced.shortfall())
                        instanceof String obstacle) {
            throw new CommandException(ErrorCode.UNAVAILABLE, obstacle + ".");
        }
        return fenced;
    }

    /** Chooses among the copies of the holders that have been fenced. */
    static Fenced choose(
            Map<String, CheckpointPeer.Held> answers,
            List<String> complete,
            @Nullable Quorum quorum) {
        Checkpoint latest =
                Checkpoint.newest(
                        answers.values().stream().map(CheckpointPeer.Held::checkpoint).toList());
        // Within its stream, an earlier checkpoint may have a journal that leads further.
        Position reach =
                latest.position() instanceof Position position
                        ? answers.values().stream()
                                .map(CheckpointPeer.Held::reach)
                                .filter(each ->
                                        each != null && each.stream().equals(position.stream()))
                                .map(Objects::requireNonNull)
                                .max(Comparator.comparingLong(Position::number))
                                .orElse(null)
                        : null;
        Checkpoint best =
                Checkpoint.newest(
                        answers.values().stream()
                                .filter(held -> reach == null || reach.equals(held.reach()))
                                .map(CheckpointPeer.Held::checkpoint)
                                .toList());
        String shortfall = quorum == null ? null : quorum.shortfall(answers::containsKey);
        boolean lossless = quorum != null && quorum.isLossless() && shortfall == null;
        List<String> newest = new ArrayList<>();
        List<String> older = new ArrayList<>();
        List<Instant> times = new ArrayList<>();
        answers.forEach((node, held) -> {
            boolean asFar = Objects.equals(reach, held.reach());
            // The descriptions differ if the nodes have other names for a kernel.
            if (asFar && held.checkpoint().withSpec(best.spec()).hasSameContent(best)) {
                newest.add(node);
                times.add(held.current());
            } else if (lossless ? asFar && reach != null : complete.contains(node)) {
                older.add(node);
            }
        });
        return new Fenced(
                newest,
                older,
                Collections.max(times),
                best.hasDiskData(),
                latest.lineage(),
                lossless,
                shortfall);
    }

    @Override
    public void restore(String vm, Fenced fenced, String node, long epoch)
            throws IOException, InterruptedException {
        cluster.peers().service(node, CheckpointPeer.class).restore(vm, fenced, epoch);
    }
}
