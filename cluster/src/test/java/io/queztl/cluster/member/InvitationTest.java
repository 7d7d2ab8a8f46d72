package io.queztl.cluster.member;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.spec.PlacementSpec;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.TestRecords;
import io.queztl.cluster.state.VmRecord;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class InvitationTest {
    private static ClusterState with(VmRecord... vms) {
        return ClusterState.EMPTY.withVms(
                Stream.of(vms).collect(Collectors.toMap(VmRecord::id, vm -> vm)));
    }

    @Test
    void nodeWithoutItsFiles_isNotRemovedBeforeItsVmsHaveFailedOver() {
        VmRecord plain = TestRecords.vm("1", "plain", "a");
        VmRecord ha =
                TestRecords.vm("2", "vital", "a")
                        .withPlacement(PlacementSpec.DEFAULT.withHa(PlacementSpec.Ha.ON));
        assertThatThrownBy(() -> InvitationService.lostVms(with(plain, ha), "a"))
                .hasMessageContaining("'vital'")
                .hasMessageContaining("leave --force a");
        assertThat(InvitationService.lostVms(with(plain, ha.placed("b", 2, null)), "a"))
                .containsExactly("plain");
    }
}
