package io.queztl.cluster.view;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.queztl.api.Node;
import io.queztl.api.VmDefinition;
import io.queztl.api.cluster.NodeAddress;
import io.queztl.api.rpc.RpcClient;
import io.queztl.api.rpc.RpcConnection;
import io.queztl.api.rpc.RpcServer;
import io.queztl.api.spec.CloudInit;
import io.queztl.api.spec.FirstBoot;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.Secret;
import io.queztl.base.files.Home;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.member.NodeHealth;
import io.queztl.cluster.member.VmShares;
import io.queztl.cluster.peer.LocalListener;
import io.queztl.cluster.peer.Peers;
import io.queztl.cluster.state.Member;
import io.queztl.cluster.state.MemberChange;
import io.queztl.cluster.state.MemoryStore;
import io.queztl.cluster.state.VmRecord;
import io.queztl.node.DaemonClient;
import io.queztl.node.Launcher;
import io.queztl.node.LocalNode;
import io.queztl.node.Nodes;
import io.queztl.node.StartQueue;
import io.queztl.node.Supervision;
import io.queztl.node.VmRegistry;
import io.queztl.store.cluster.MemberFile;
import io.queztl.store.vm.VmStore;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Two members in this JVM, with one {@link MemoryStore} and real calls over Unix sockets. */
@Timeout(300)
abstract class ViewFixture {
    static final long MIB = 1 << 20;
    static final Guest.Linux LINUX = new Guest.Linux(null, false, false, false);

    @TempDir Path folder = Path.of("");

    final MemoryStore store = new MemoryStore();
    final List<String> log = new CopyOnWriteArrayList<>();
    private final Map<String, TestMember> members = new ConcurrentHashMap<>();

    TestMember a;
    TestMember b;

    /** How a member treats new calls of the others. */
    enum Line {
        UP,
        REFUSING,
        HANGING
    }

    /** A member, with the part of its daemon that serves commands and other members. */
    final class TestMember implements Peers {
        final String name;
        final LocalNode local;
        volatile Line line = Line.UP;
        private final Home peerHome;
        private final List<AutoCloseable> open = new CopyOnWriteArrayList<>();
        private final List<SocketChannel> incoming = new CopyOnWriteArrayList<>();
        private @Nullable ViewPart part;

        TestMember(String name) throws IOException {
            this.name = name;
            Home home = home(name);
            local =
                    new LocalNode(
                            home, new Launcher(home), StartQueue.unlimited(), Supervision.NONE);
            peerHome = home(name + "p");
            members.put(name, this);
        }

        private Home home(String child) throws IOException {
            String own = Files.createDirectory(folder.resolve(child)).toString();
            return new Home(
                    Map.of("XDG_RUNTIME_DIR", own, "XDG_DATA_HOME", own, "XDG_CACHE_HOME", own));
        }

        TestMember join(double timeScale) throws IOException {
            NodeAddress address = NodeAddress.parse(name);
            store.commit(new MemberChange.AddMember(new Member(name, address, name, false)));
            new MemberFile(MemberFile.VERSION, "test", name, address, Secret.of(""))
                    .write(local.home());
            RpcServer peerServer = new RpcServer(local.home());
            NodeHealth alive = new NodeHealth("test", 1, 0, 0, 0, 0);
            part =
                    new ViewPart(
                            new Cluster(
                                    name,
                                    local,
                                    store,
                                    this,
                                    peerServer,
                                    node ->
                                            requireNonNull(members.get(node)).line == Line.UP
                                                    ? alive
                                                    : null,
                                    timeScale,
                                    log::add,
                                    new VmShares()));
            RpcServer commands = new RpcServer(local.home());
            commands.add(Node.class, daemon());
            open.add(LocalListener.open(local.home(), commands));
            open.add(LocalListener.open(peerHome, peerServer));
            return this;
        }

        /** The node of the daemon. */
        Node daemon() {
            return requireNonNull(part).node();
        }

        /** The node of a command. */
        Node command() {
            return Nodes.over(local);
        }

        VmRegistry registry() {
            return requireNonNull(part).registry(VmStore.newId());
        }

        void checkLeave(String member) throws IOException, InterruptedException {
            requireNonNull(part).checkLeave(member);
        }

        void reconcile() throws InterruptedException {
            requireNonNull(part).reconcile(store.current());
        }

        /** Breaks the connections from other members, and refuses new ones. */
        void disconnect() throws IOException {
            line = Line.REFUSING;
            for (SocketChannel channel : incoming) {
                channel.close();
            }
        }

        private RpcConnection accept() throws IOException, InterruptedException {
            await("the end of the hang").forever().until(() -> line != Line.HANGING);
            if (line == Line.REFUSING) {
                throw new IOException("connection refused");
            }
            SocketChannel channel =
                    SocketChannel.open(
                            UnixDomainSocketAddress.of(DaemonClient.rpcSocket(peerHome)));
            incoming.add(channel);
            return RpcConnection.over(channel);
        }

        @Override
        public <T> T service(String node, Class<T> type) {
            return service(node, type, Duration.ofSeconds(60));
        }

        @Override
        public <T> T service(String node, Class<T> type, Duration timeout) {
            store.current().member(node);
            RpcClient client =
                    new RpcClient(
                            local.home(), node, _ -> requireNonNull(members.get(node)).accept());
            client.close(); // no idle connections
            return client.proxy(type, timeout);
        }
    }

    @BeforeEach
    void createMembers() throws IOException {
        a = new TestMember("a").join(30);
        b = new TestMember("b").join(30);
    }

    @AfterEach
    void closeMembers() throws Exception {
        for (TestMember member : members.values()) {
            member.disconnect();
            for (AutoCloseable each : member.open) {
                each.close();
            }
        }
    }

    /** Returns a VM that can be created anywhere, and has nothing to send there. */
    static VmDefinition vm(@Nullable String name) {
        CloudInit none = new CloudInit(new FirstBoot(List.of(), null), null, List.of(), null);
        return VmDefinition.of(
                VmSpec.builder(new Guest.Disk(none, LINUX))
                        .name(name)
                        .memoryBytes(32 * MIB)
                        .build());
    }

    /** Returns {@code NAME@NODE} for each record. */
    final List<String> records() {
        List<String> all = new ArrayList<>();
        for (VmRecord vm : store.current().vms().values()) {
            all.add(vm.name() + "@" + vm.node());
        }
        return all.stream().sorted().toList();
    }

    static void assertFails(ErrorCode code, String text, ThrowingCallable call) {
        assertThatThrownBy(call)
                .hasMessageContaining(text)
                .isInstanceOfSatisfying(
                        CommandException.class, e -> assertThat(e.code()).isEqualTo(code));
    }

    static <T> Future<T> inBackground(Callable<T> work) {
        FutureTask<T> task = new FutureTask<>(work);
        Thread.ofPlatform().daemon().start(task);
        return task;
    }
}
