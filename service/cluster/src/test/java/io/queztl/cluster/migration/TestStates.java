package io.queztl.cluster.migration;

import io.queztl.api.cluster.NodeAddress;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.Member;
import io.queztl.cluster.state.MemoryStore;
import io.queztl.cluster.state.VmRecord;
import java.util.List;
import java.util.Objects;

/** States of three members and one VM on the first. */
final class TestStates {
    static final String VM = "vm";
    static final List<String> NODES = List.of("a", "b", "c");

    private TestStates() {}

    static MemoryStore store() {
        ClusterState state = ClusterState.EMPTY;
        for (String node : NODES) {
            state = state.withMember(node, new Member(node, new NodeAddress(node, 1), node, false));
        }
        return new MemoryStore(state.withVm(VM, new VmRecord(VM, "web", "a", 0, 1, 1, "{}", null)));
    }

    static VmRecord record(ClusterState state) {
        return Objects.requireNonNull(state.vms().get(VM));
    }
}
