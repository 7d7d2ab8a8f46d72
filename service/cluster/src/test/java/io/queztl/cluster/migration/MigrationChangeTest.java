package io.queztl.cluster.migration;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.cluster.state.Change;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.MemoryStore;
import io.queztl.cluster.state.MigrationChange;
import io.queztl.cluster.state.VmRecord;
import io.queztl.store.vm.Place;
import java.util.List;
import org.junit.jupiter.api.Test;

final class MigrationChangeTest {
    private final MemoryStore store = TestStates.store();
    private final Migration first = new Migration("m1", TestStates.VM, "a", "b", 1);

    private VmRecord commit(Change change) {
        return TestStates.record(store.commit(change));
    }

    @Test
    void commit_givesTheVmToTheTargetWithTheNewEpoch() {
        VmRecord begun = commit(first.begin());
        assertThat(begun.node()).isEqualTo("a");
        assertThat(Migration.of(begun)).isEqualTo(first);
        assertThat(commit(first.end(true))).isEqualTo(begun.placed("b", 1, null));
    }

    @Test
    void abort_usesUpTheEpochAndWinsOverALateCommit() {
        VmRecord begun = commit(first.begin());
        assertThat(commit(first.end(false))).isEqualTo(begun.placed("a", 1, null));
        assertThat(commit(first.end(true)).node()).isEqualTo("a");
        assertThatThrownBy(() -> commit(first.begin())).hasMessageContaining("try again");
    }

    @Test
    void lateEndOfAnEarlierMigration_leavesTheNextOneAlone() {
        commit(first.begin());
        commit(first.end(false));
        Migration second = new Migration("m2", TestStates.VM, "a", "b", 2);
        commit(second.begin());
        assertThat(Migration.of(commit(first.end(true)))).isEqualTo(second);
    }

    @Test
    void begin_refusesASecondMigrationAWrongSourceAndAnUnusableTarget() {
        store.commit(new MigrationChange.SetDrained("c", true));
        assertThatThrownBy(() -> commit(new Migration("m", TestStates.VM, "a", "c", 1).begin()))
                .hasMessageContaining("node 'c' is drained");
        assertThatThrownBy(() -> commit(new Migration("m", TestStates.VM, "a", "x", 1).begin()))
                .hasMessageContaining("node 'x' is not in the cluster");
        assertThatThrownBy(() -> commit(new Migration("m", TestStates.VM, "c", "b", 1).begin()))
                .hasMessageContaining("has just been migrated");
        commit(first.begin());
        assertThatThrownBy(() -> commit(new Migration("m2", TestStates.VM, "a", "b", 2).begin()))
                .hasMessageContaining("already migrating to node 'b'");
    }

    @Test
    void commitAfterTheTargetWasRemoved_leavesTheVmAtTheSource() {
        ClusterState state = store.commit(first.begin()).withMember("b", null);
        assertThat(TestStates.record(first.end(true).apply(state)).node()).isEqualTo("a");
    }

    @Test
    void stateOlderThanTheFolder_deletesNoCopyThatMayBeTheOnlyOne() {
        ClusterState old = store.current();
        for (Place.State state : List.of(Place.State.HERE, Place.State.LEAVING)) {
            Place place = new Place(5, state, "m5");
            assertThat(Reconciler.action("b", old, TestStates.VM, place))
                    .isEqualTo(Reconciler.Action.NONE);
            assertThat(Reconciler.action("b", ClusterState.EMPTY, TestStates.VM, place))
                    .isEqualTo(Reconciler.Action.NONE);
        }
        assertThat(
                        Reconciler.action(
                                "a", old, TestStates.VM, new Place(5, Place.State.ARRIVING, "m5")))
                .isEqualTo(Reconciler.Action.DISCARD);
    }

    @Test
    void unreadablePlace_isLeftAlone() {
        Place damaged = Place.FIRST.with(Place.State.LEAVING);
        assertThat(Reconciler.action("b", store.current(), TestStates.VM, damaged))
                .isEqualTo(Reconciler.Action.NONE);
    }
}
