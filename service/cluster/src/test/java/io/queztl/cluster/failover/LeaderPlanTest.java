package io.queztl.cluster.failover;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.cluster.NodeAddress;
import io.queztl.api.spec.PlacementSpec;
import io.queztl.cluster.scheduler.NodeLoad;
import io.queztl.cluster.scheduler.Workload;
import io.queztl.cluster.state.CheckpointChange;
import io.queztl.cluster.state.CheckpointHolders;
import io.queztl.cluster.state.FailoverChange;
import io.queztl.cluster.state.Member;
import io.queztl.cluster.state.MemberChange;
import io.queztl.cluster.state.MemoryStore;
import io.queztl.cluster.state.SettingChange;
import io.queztl.cluster.state.TestRecords;
import io.queztl.cluster.state.VmChange;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** When the leader lets a VM of the silent node "a" wait, although "b" has its checkpoint. */
class LeaderPlanTest {
    private static final LeaseTimes TIMES = LeaseTimes.scaled(1);
    private static final List<NodeLoad> LOADS =
            List.of(new NodeLoad("b", false, false, 4, 16L << 30, 0, 0, 16L << 30));

    private final MemoryStore store = new MemoryStore();

    LeaderPlanTest() {
        for (String name : List.of("a", "b")) {
            store.commit(
                    new MemberChange.AddMember(
                            new Member(name, NodeAddress.parse(name), name, false)));
        }
        store.commit(
                new VmChange.AddVm(
                        TestRecords.vm("vm", "db", "a")
                                .withPlacement(PlacementSpec.DEFAULT.withHa(PlacementSpec.Ha.ON))));
        store.commit(
                new CheckpointChange.SetHolders(
                        "vm",
                        "a",
                        epoch(),
                        new CheckpointHolders.Holders(List.of("b"), List.of())));
        store.commit(new FailoverChange.SetWanted("vm", epoch(), 0, true));
    }

    private long epoch() {
        return requireNonNull(store.current().vms().get("vm")).epoch();
    }

    /** Returns the change of a leader that has led for some seconds, as text. */
    private String step(long seconds, Set<String> unheard) {
        LeaderPlan plan = new LeaderPlan(new LeaseTable(TIMES), TIMES, Workload::of);
        Coverage coverage = new Coverage(store.current());
        assertThat(plan.due(coverage, 0)).isEmpty();
        long now = seconds * LeaseTimes.SECOND;
        return ((LeaderPlan.Commit)
                        plan.steps(store.current(), plan.due(coverage, now), LOADS, unheard, now)
                                .getFirst())
                .change()
                .toString();
    }

    private void promise(long seconds) {
        store.commit(new FailoverChange.PromiseLoss("vm", epoch(), 1, seconds));
    }

    @Test
    void afterAColdStart_aLateNodeIsWaitedFor_butNotForEver() {
        assertThat(step(299, Set.of("a"))).contains("node 'a' may still be booting");
        assertThat(step(300, Set.of("a"))).startsWith("RevokeLeases");
        assertThat(step(8, Set.of())).startsWith("RevokeLeases");
    }

    @Test
    void lossAboveTheBound_waitsForAnOrder() {
        store.commit(new SettingChange.Configure("failover-max-loss", "30"));
        assertThat(step(8, Set.of())).contains("is not known");
        promise(24);
        assertThat(step(8, Set.of())).startsWith("RevokeLeases");
        promise(25);
        assertThat(step(8, Set.of())).contains("the writes of 31 s", "queztl cluster failover db");

        store.commit(new FailoverChange.OrderFailover("vm", epoch(), false));

        assertThat(step(8, Set.of("a"))).startsWith("AssignFailover");
    }

    @Test
    void grace_countsAsLoss_unlessThereIsNoneAtAll() {
        store.commit(new SettingChange.Configure("failover-max-loss", "30"));
        store.commit(new FailoverChange.BeginGrace("a"));
        promise(20);
        assertThat(step(62, Set.of())).contains("the writes of 80 s");
        promise(0);
        assertThat(step(62, Set.of())).startsWith("RevokeLeases");
    }
}
