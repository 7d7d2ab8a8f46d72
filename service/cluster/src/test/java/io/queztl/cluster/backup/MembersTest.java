package io.queztl.cluster.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.api.cluster.NodeAddress;
import io.queztl.api.rpc.RpcServer;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.QueztlVersion;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.member.NodeHealth;
import io.queztl.cluster.member.VmShares;
import io.queztl.cluster.peer.Peers;
import io.queztl.cluster.state.Member;
import io.queztl.cluster.state.MemberChange;
import io.queztl.cluster.state.MemoryStore;
import io.queztl.node.VmRegistry;
import io.queztl.store.backup.Storages;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

class MembersTest extends BackupsFixture {
    /** Answers as a daemon does that is starting. */
    private static final class Starting implements Peers {
        @Override
        public <T> T service(String node, Class<T> type) {
            throw new CommandException(ErrorCode.UNAVAILABLE, "the daemon is starting.");
        }

        @Override
        public <T> T service(String node, Class<T> type, Duration timeout) {
            return service(node, type);
        }
    }

    @Test
    void membersThatRefuseTheCall_missTheBook_andAreNoMajorityForANewPlace() throws Exception {
        MemoryStore store = new MemoryStore();
        for (String name : List.of("a", "b", "c")) {
            store.commit(
                    new MemberChange.AddMember(
                            new Member(name, NodeAddress.parse(name), name, false)));
        }
        NodeHealth alive = new NodeHealth(QueztlVersion.TEXT, 1, 0, 0, 0, 0);
        Cluster cluster =
                new Cluster(
                        "a",
                        node,
                        store,
                        new Starting(),
                        new RpcServer(home),
                        _ -> alive,
                        1,
                        _ -> {},
                        new VmShares());
        Members members =
                new Members(home, () -> new Backups.Membership(cluster, _ -> VmRegistry.NONE));
        SharedBook book = new SharedBook(home, members, () -> {});
        Places places = new Places(Storages.of(home, () -> now), () -> now, book, members);

        assertThat(book.exchange()).containsExactly("b", "c");
        assertThatThrownBy(() -> places.run("use", place, Places.Mode.FIRST_USE, (_, _) -> true))
                .hasMessageContaining("too few nodes answer");
    }
}
