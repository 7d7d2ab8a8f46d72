package io.queztl.cluster.member;

import io.queztl.api.cluster.ClusterService;
import io.queztl.api.cluster.Invitations;
import io.queztl.api.cluster.NodeAddress;
import io.queztl.api.cluster.NodeName;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.Secret;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.Member;
import io.queztl.cluster.state.VmRecord;
import java.time.Duration;
import java.util.List;

/** Issues tokens to nodes that join by themselves, and makes room for one that lost its files. */
final class InvitationService implements Invitations {
    private static final Duration VALIDITY = Duration.ofMinutes(5);

    private final RunningMember member;
    private final ClusterService service;

    InvitationService(RunningMember member, ClusterService service) {
        this.member = member;
        this.service = service;
    }

    @Override
    public Secret invite(String name, NodeAddress address) throws InterruptedException {
        ClusterState state = member.store().latest();
        if (state.members().get(NodeName.require(name)) instanceof Member earlier) {
            if (!earlier.address().equals(address)
                    || name.equals(member.node().name())
                    || member.reachable().contains(name)) {
                throw new CommandException(
                        ErrorCode.CONFLICT,
                        "the cluster has another node '%s', at %s; choose another name with --name."
                                .formatted(name, earlier.address()));
            }
            List<String> lost =
                    state.vms().values().stream()
                            .filter(vm -> vm.node().equals(name))
                            .map(VmRecord::name)
                            .sorted()
                            .toList();
            // Refused until the node's VMs that fail over have done so.
            service.leave(name, true);
            member.node()
                    .log()
                    .warn(
                            "node '%s' has returned without its files, and joins as a new member; VMs lost with it: %s."
                                    .formatted(
                                            name,
                                            lost.isEmpty() ? "none" : String.join(", ", lost)));
        }
        return service.token(VALIDITY);
    }
}
