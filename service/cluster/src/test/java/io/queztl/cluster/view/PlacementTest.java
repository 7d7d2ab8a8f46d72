package io.queztl.cluster.view;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.VmDefinition;
import io.queztl.api.spec.PlacementSpec;
import io.queztl.base.ErrorCode;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.VmRecord;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Placement rules and reasons, from a command to the record, with VMs that never run. */
class PlacementTest extends ViewFixture {
    private static VmDefinition ruled(
            String name, List<String> affinity, List<String> antiAffinity) {
        return vm(name).withPlacement(
                        new PlacementSpec(
                                PlacementSpec.Ha.OFF, Map.of(), affinity, antiAffinity, null));
    }

    @Test
    void rules_reachTheRecordAndTheFolder_andAreFollowed() throws Exception {
        a.command().create(vm("db").withNode("b"));
        VmDefinition near = ruled("near", List.of("db"), List.of());
        a.command().create(near);
        a.command().create(ruled("far", List.of(), List.of("db")));

        assertThat(records()).containsExactly("db@b", "far@a", "near@b");
        assertThat(a.command().inspect("near").definition())
                .extracting(VmDefinition::placement)
                .isEqualTo(near.placement());
        assertFails(
                ErrorCode.HOST_FAILURE,
                "no node can take the VM: a has VM 'far' (anti-affinity), b has VM 'db'",
                () -> a.command().create(ruled("x", List.of(), List.of("db", "far"))));
        assertFails(
                ErrorCode.HOST_FAILURE,
                "node 'a' has no VM or group member of 'db'",
                () -> a.command().create(near.named("x").withNode("a")));
        assertFails(
                ErrorCode.NOT_FOUND,
                "affinity to 'bd'",
                () -> a.command().create(ruled("x", List.of("bd"), List.of())));
        assertFails(
                ErrorCode.INVALID_ARGUMENT,
                "in no cluster",
                () -> new TestMember("c").local.create(near));
    }

    @Test
    void vmThatGetsTheNameDuringAPlacement_isNotDisplaced() throws Exception {
        ClusterState free = store.current();
        a.command().create(vm("db"));
        ClusterState taken = store.current();

        Placement.requireSameHolder("db", taken, taken);
        assertFails(
                ErrorCode.CONFLICT, "'db'", () -> Placement.requireSameHolder("db", free, taken));
    }

    @Test
    void restore_doesNotSeeTheRecordOfAVmThatWasJustDeleted() throws Exception {
        a.command().create(vm("db").withNode("b"));
        b.local.remove("db", false);
        assertThat(records()).containsExactly("db@b");

        a.registry().refresh();
        assertThat(records()).isEmpty();
    }

    @Test
    void reason_isRecorded_andOnlyAChosenNodeMayChange() throws Exception {
        a.daemon().create(vm("chosen"));
        a.daemon().create(vm("requested").withNode("b"));

        assertThat(store.current().vms().values())
                .filteredOn(VmRecord::isMovable)
                .extracting(VmRecord::name)
                .containsExactly("chosen");
        assertThat(a.daemon().inspect("chosen").scheduling())
                .startsWith("chosen among 2 suitable nodes");
        assertThat(a.command().inspect("requested").scheduling())
                .startsWith("the node was requested");
        b.disconnect();
        assertThat(a.daemon().inspect("requested").scheduling()).startsWith("waiting for node 'b'");
    }
}
