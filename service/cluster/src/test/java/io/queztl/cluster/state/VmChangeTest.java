package io.queztl.cluster.state;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.cluster.NodeAddress;
import java.util.List;
import org.junit.jupiter.api.Test;

class VmChangeTest {
    private static final VmRecord WEB = TestRecords.vm("1", "web", "a");
    private static final ClusterState STATE =
            ClusterState.EMPTY
                    .withMember("a", new Member("a", NodeAddress.parse("a"), "key a", false))
                    .withMember("b", new Member("b", NodeAddress.parse("b"), "key b", false))
                    .withVm("1", WEB)
                    .withVm("2", TestRecords.vm("2", "db", "b"));

    private static void assertRefused(ClusterState state, Change change, String text) {
        assertThatThrownBy(() -> change.apply(state)).hasMessageContaining(text);
    }

    @Test
    void nameOfAVmOnAnyNode_isRefused() {
        assertRefused(STATE, new VmChange.AddVm(TestRecords.vm("3", "web", "b")), "on node 'a'");
        assertRefused(STATE, new VmChange.RenameVm("1", "a", "db"), "on node 'b'");
        assertRefused(STATE, new VmChange.AddVm(TestRecords.vm("3", "new", "c")), "node 'c'");
    }

    @Test
    void repeatedChange_changesNothing() {
        assertThat(new VmChange.AddVm(WEB).apply(STATE)).isEqualTo(STATE);
        assertThat(new VmChange.RenameVm("1", "a", "web").apply(STATE)).isEqualTo(STATE);
        assertThat(new VmChange.RemoveVm("9", "a", 1).apply(STATE)).isEqualTo(STATE);
    }

    @Test
    void vmThatMigratesOrHasMigrated_isNotChangedByItsOldNode() {
        ClusterState migrating =
                STATE.withVm("1", WEB.placed("a", 1, new VmRecord.Migration("m", "b", 2)));
        ClusterState migrated = STATE.withVm("1", WEB.placed("b", 2, null));

        for (Change change :
                List.of(
                        new VmChange.AddVm(WEB),
                        new VmChange.RenameVm("1", "a", "other"),
                        new VmChange.RedefineVm("1", "a", 2, 2, "{}"),
                        new VmChange.RemoveVm("1", "a", 1))) {
            assertRefused(migrating, change, "is migrating to node 'b'");
            assertRefused(migrated, change, "is on node 'b'");
        }
        assertThat(requireNonNull(migrated.vms().get("1")).origin()).isEqualTo("a");
    }

    @Test
    void vmThatHasLeftAndComeBack_isNotDroppedByAnEarlierObservation() {
        ClusterState back = STATE.withVm("1", WEB.placed("a", 3, null));

        assertRefused(back, new VmChange.RemoveVm("1", "a", 1), "has been migrated");
        assertThat(new VmChange.RemoveVm("1", "a", 3).apply(back).vms()).containsOnlyKeys("2");
    }
}
