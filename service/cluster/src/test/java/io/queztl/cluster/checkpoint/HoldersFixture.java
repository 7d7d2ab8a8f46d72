package io.queztl.cluster.checkpoint;

import static java.util.Objects.requireNonNull;
import static org.awaitility.Awaitility.await;

import io.queztl.api.cluster.NodeAddress;
import io.queztl.api.rpc.RpcClient;
import io.queztl.api.rpc.RpcConnection;
import io.queztl.api.rpc.RpcServer;
import io.queztl.base.files.Home;
import io.queztl.cluster.content.ContentPeer;
import io.queztl.cluster.content.ContentReceiver;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.member.NodeHealth;
import io.queztl.cluster.member.VmShares;
import io.queztl.cluster.peer.LocalListener;
import io.queztl.cluster.peer.Peers;
import io.queztl.cluster.state.Member;
import io.queztl.cluster.state.MemberChange;
import io.queztl.cluster.state.MemoryStore;
import io.queztl.limits.Evidence;
import io.queztl.node.DaemonClient;
import io.queztl.node.LocalNode;
import io.queztl.store.cluster.MemberFile;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Members in this JVM that run only their {@link CheckpointPart}, and call each other over sockets.
 */
@Timeout(300)
abstract class HoldersFixture {
    @TempDir Path folder = Path.of("");

    final MemoryStore store = new MemoryStore();
    final List<String> log = new CopyOnWriteArrayList<>();
    private final Map<String, Daemon> daemons = new ConcurrentSkipListMap<>();

    /** A member's daemon. */
    final class Daemon implements Peers {
        final String name;
        final Home home;
        final LocalNode local;
        private @Nullable Cluster cluster;
        private @Nullable CheckpointPart part;
        private volatile @Nullable LocalListener listener;

        Daemon(String name) throws IOException {
            this.name = name;
            String own = Files.createDirectory(folder.resolve(name)).toString();
            home =
                    new Home(
                            Map.of(
                                    "XDG_RUNTIME_DIR",
                                    own,
                                    "XDG_DATA_HOME",
                                    own,
                                    "XDG_CACHE_HOME",
                                    own));
            local = new LocalNode(home);
            store.commit(
                    new MemberChange.AddMember(
                            new Member(name, NodeAddress.parse(name), name, false)));
            daemons.put(name, this);
            start();
        }

        void start() throws IOException {
            RpcServer server = new RpcServer(home);
            server.add(ContentPeer.class, new ContentReceiver(home));
            NodeHealth alive = new NodeHealth("test", 1, 0, 0, 0, 0);
            Function<String, @Nullable NodeHealth> health =
                    node -> requireNonNull(daemons.get(node)).listener == null ? null : alive;
            cluster =
                    new Cluster(
                            name,
                            local,
                            store,
                            this,
                            server,
                            health,
                            1,
                            line -> note(name, line),
                            new VmShares());
            part = new CheckpointPart(cluster);
            listener = LocalListener.open(home, server);
        }

        void stop() throws IOException {
            try (CheckpointPart _ = part;
                    LocalListener _ = listener) {
                part = null;
                listener = null;
            }
        }

        Cluster cluster() {
            return requireNonNull(cluster);
        }

        CheckpointRecovery recovery() {
            return requireNonNull(part).recovery();
        }

        Path copy(String vm) {
            return MemberFile.folder(home).resolve("checkpoints").resolve(vm);
        }

        @Override
        public <T> T service(String node, Class<T> type) {
            return service(node, type, Duration.ofSeconds(60));
        }

        @Override
        public <T> T service(String node, Class<T> type, Duration timeout) {
            Path socket = DaemonClient.rpcSocket(requireNonNull(daemons.get(node)).home);
            RpcClient client =
                    new RpcClient(
                            home,
                            node,
                            _ ->
                                    RpcConnection.over(
                                            SocketChannel.open(
                                                    UnixDomainSocketAddress.of(socket))));
            client.close(); // no idle connections
            return client.proxy(type, timeout);
        }
    }

    private void note(String node, String line) {
        log.add(line);
        Evidence.note(node + ": " + line);
    }

    final Daemon daemon(String name) {
        return requireNonNull(daemons.get(name));
    }

    /** Runs the loops of the daemons until a condition holds. */
    final void runUntil(String what, Callable<Boolean> condition) throws Exception {
        await(what)
                .until(() -> {
                    if (condition.call()) {
                        return true;
                    }
                    for (Daemon each : daemons.values()) {
                        if (each.part != null) {
                            each.part.reconcile(store.current());
                        }
                    }
                    return false;
                });
    }

    @AfterEach
    final void stopAll() throws Exception {
        for (Daemon each : daemons.values()) {
            each.stop();
        }
        awaitNoFeeds();
    }

    /** Waits until the feeds of stopped daemons have closed their files. */
    static void awaitNoFeeds() throws InterruptedException {
        for (Thread thread : Thread.getAllStackTraces().keySet()) {
            if (thread.getName().equals("queztl-checkpoint")) {
                thread.join();
            }
        }
    }
}
