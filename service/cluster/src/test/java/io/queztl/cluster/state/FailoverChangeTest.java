package io.queztl.cluster.state;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.cluster.NodeAddress;
import io.queztl.api.spec.PlacementSpec;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class FailoverChangeTest {
    private final MemoryStore store = new MemoryStore();

    @BeforeEach
    void addVm() {
        for (String node : List.of("a", "b", "c")) {
            store.commit(
                    new MemberChange.AddMember(
                            new Member(node, new NodeAddress(node, 1), node, false)));
        }
        store.commit(new VmChange.AddVm(TestRecords.vm("id", "db", "a")));
        store.commit(new FailoverChange.SetHa("id", "a", PlacementSpec.Ha.ON, "{}"));
    }

    private void want(boolean wanted) {
        long reports = store.current().failovers().entry("id").reports();
        store.commit(new FailoverChange.SetWanted("id", 1, reports, wanted));
    }

    private void refused(Change change, String words) {
        assertThatThrownBy(() -> store.commit(change)).hasMessageContaining(words);
    }

    @Test
    void stoppedVm_isNotRevoked_norStartedByALateReport() {
        Change late = new FailoverChange.SetWanted("id", 1, 1, true);
        want(true);
        want(false);
        refused(late, "changed");
        refused(new FailoverChange.RevokeLeases("id", 1, null), "changed");
    }

    @Test
    void failingOverVm_isNeitherRemovedNorMigrated_andItsNodeCannotLeave() {
        want(true);
        store.commit(new FailoverChange.RevokeLeases("id", 1, null));
        store.commit(new FailoverChange.AssignFailover("id", 2, "b", "why"));
        refused(new VmChange.RemoveVm("id", "b", 3), "failing over");
        refused(
                new MigrationChange.BeginMigration("id", "b", new VmRecord.Migration("m", "c", 4)),
                "failing over");
        refused(new MemberChange.Leave("b", true), "rm -f db");
        store.commit(new MemberChange.Leave("a", true));

        store.commit(new FailoverChange.DeclineFailover("id", 3, "Ceph is down"));
        refused(new FailoverChange.CompleteFailover("id", 3), "changed");
        refused(new FailoverChange.AssignFailover("id", 4, "a", "why"), "changed");
        ClusterState state = store.current();
        assertThat(state.failovers().explain(Objects.requireNonNull(state.vms().get("id"))))
                .isEqualTo("waiting to fail over: Ceph is down");
        assertThat(store.commit(new FailoverChange.AbandonVm("id", 4)).vms()).isEmpty();
    }

    @Test
    void lateEndOfAGrace_leavesTheNextOne() {
        long first =
                Objects.requireNonNull(
                        store.commit(new FailoverChange.BeginGrace("a"))
                                .failovers()
                                .graces()
                                .get("a"));
        store.commit(new FailoverChange.BeginGrace("a"));
        assertThat(store.commit(new FailoverChange.EndGrace("a", first)).failovers().graces())
                .containsKey("a");
    }
}
