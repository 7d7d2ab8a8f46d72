package io.queztl.cluster.failover;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.VmEvent;
import io.queztl.api.rpc.RpcServer;
import io.queztl.base.files.Home;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.member.VmShares;
import io.queztl.cluster.peer.Peers;
import io.queztl.cluster.state.MemoryStore;
import io.queztl.linux.Log;
import io.queztl.node.LocalNode;
import io.queztl.store.cluster.Clearance;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ClearancesTest {
    @TempDir Path folder = Path.of("");

    /** Writing a clearance calls no other member. */
    private static final class NoPeers implements Peers {
        @Override
        public <T> T service(String node, Class<T> type) {
            throw new AssertionError(node);
        }

        @Override
        public <T> T service(String node, Class<T> type, Duration timeout) {
            throw new AssertionError(node);
        }
    }

    @AfterEach
    void release() {
        Log.recordIn(null);
    }

    @Test
    void clearanceThatCannotBeWritten_isOneEventOfTheNode_andIsTriedAgain() throws Exception {
        Home home =
                new Home(
                        Map.of(
                                "XDG_DATA_HOME",
                                folder.toString(),
                                "XDG_RUNTIME_DIR",
                                folder.toString(),
                                "XDG_CACHE_HOME",
                                folder.toString()));
        LocalNode local = new LocalNode(home);
        local.store().logs();
        Log.recordIn(local.store().journal()::noteWarning);
        MemoryStore store = new MemoryStore();
        Clearances clearances =
                new Clearances(
                        new Cluster(
                                "a",
                                local,
                                store,
                                new NoPeers(),
                                new RpcServer(home),
                                _ -> null,
                                1,
                                _ -> {},
                                new VmShares()));
        Path obstacle = Files.createFile(Clearance.folder(home));

        for (int i = 0; i < 20; i++) {
            clearances.publish(store.current(), Set.of(), Map.of());
        }

        List<VmEvent> events = new ArrayList<>();
        local.watch(Instant.EPOCH, events::add, () -> false);
        assertThat(events).extracting(VmEvent::event).containsExactly(VmEvent.NODE_WARNING);
        assertThat(events.getFirst().message())
                .contains("cannot write this node's clearance", obstacle.toString());
        Files.delete(obstacle);
        clearances.publish(store.current(), Set.of(), Map.of());
        assertThat(Clearance.read(home)).isNotNull();
    }
}
