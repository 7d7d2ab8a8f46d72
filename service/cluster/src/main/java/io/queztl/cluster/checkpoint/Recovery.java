package io.queztl.cluster.checkpoint;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.cluster.checkpoint.CheckpointRecovery.Age;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.state.CheckpointHolders.Holders;
import io.queztl.store.checkpoint.Checkpoint;
import io.queztl.store.vm.StoredVm;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;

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
        Holders holders = cluster.store().latest().checkpoints().of(vm);
        HolderPoll<CheckpointPeer.Held> poll =
                HolderPoll.ask(cluster, holders, peer -> peer.fence(vm, epoch));
        Map<String, CheckpointPeer.Held> answers = poll.answers();
        if (holders.complete().stream().noneMatch(answers::containsKey)) {
            throw new CommandException(
                    ErrorCode.UNAVAILABLE,
                    holders.complete().isEmpty()
                            ? "the VM has no checkpoint on another node."
                            : "no recent checkpoint of the VM can be reached (%s)."
                                    .formatted(String.join("; ", poll.failures())));
        }
        return choose(answers, holders.complete());
    }

    private static Fenced choose(Map<String, CheckpointPeer.Held> answers, List<String> complete) {
        Checkpoint best =
                Checkpoint.newest(
                        answers.values().stream().map(CheckpointPeer.Held::checkpoint).toList());
        List<String> newest = new ArrayList<>();
        List<String> older = new ArrayList<>();
        List<Instant> times = new ArrayList<>();
        answers.forEach((node, held) -> {
            // The descriptions differ if the nodes have other names for a kernel.
            if (held.checkpoint().withSpec(best.spec()).hasSameContent(best)) {
                newest.add(node);
                times.add(held.current());
            } else if (complete.contains(node)) {
                older.add(node);
            }
        });
        return new Fenced(
                newest, older, Collections.max(times), best.hasDiskData(), best.lineage());
    }

    @Override
    public void restore(String vm, Fenced fenced, String node, long epoch)
            throws IOException, InterruptedException {
        cluster.peers().service(node, CheckpointPeer.class).restore(vm, fenced, epoch);
    }
}
