package io.queztl.cluster.member;

import io.queztl.api.access.TokenInfo;
import io.queztl.api.cluster.NodeAddress;
import io.queztl.api.cluster.NodeName;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.QueztlVersion;
import io.queztl.base.Secret;
import io.queztl.cluster.raft.RaftNode;
import io.queztl.cluster.replica.Ledger;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.ClusterStore;
import io.queztl.cluster.state.Member;
import io.queztl.cluster.state.MemberChange;
import java.io.IOException;
import java.net.Proxy;
import java.net.Socket;

/** Admits nodes. Its callers are strangers until they have shown a token. */
final class AdmissionService implements Admission {
    private static final int CONNECT_MILLIS = 5000;

    private final RaftNode node;
    private final ClusterStore store;

    AdmissionService(RaftNode node, ClusterStore store) {
        this.node = node;
        this.store = store;
    }

    @Override
    public String join(Secret secret, Member member, int supported) throws InterruptedException {
        NodeName.require(member.name());
        if (!member.fingerprint().matches("[0-9a-f]{64}")) {
            throw CommandException.usage("invalid request to join the cluster.");
        }
        if (supported < ClusterState.PREVIOUS_VERSION) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "cannot join: the cluster needs Queztl %s or later; upgrade this node, and restart its daemon."
                            .formatted(QueztlVersion.PREVIOUS));
        }
        NodeAddress address = NodeAddress.parse(member.address().toString());
        MemberChange.Join join =
                new MemberChange.Join(
                        TokenInfo.hash(secret),
                        System.currentTimeMillis(),
                        new Member(member.name(), address, member.fingerprint(), false),
                        supported);
        // A wrong token causes no traffic, and a refusal no entry in the log.
        boolean known = store.current().roster().tokens().containsKey(join.hash());
        join.apply(known ? store.latest() : store.current());
        requireReachable(address);
        store.commit(join);
        node.log().accept("node '%s' at %s has joined.".formatted(member.name(), address));
        return node.cluster();
    }

    private void requireReachable(NodeAddress address) {
        try (Socket socket = new Socket(Proxy.NO_PROXY)) {
            socket.connect(address.rpc(), Math.toIntExact(node.scaled(CONNECT_MILLIS).toMillis()));
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.UNAVAILABLE,
                    "node '%s' cannot reach this node at %s: %s; check --address and the firewall."
                            .formatted(node.name(), address, e.getMessage()),
                    e);
        }
    }

    @Override
    public boolean isRemoved(String fingerprint, long position) {
        Ledger ledger = node.replica().ledger();
        return ledger.position() > position && !RunningMember.hasKey(ledger.state(), fingerprint);
    }
}
