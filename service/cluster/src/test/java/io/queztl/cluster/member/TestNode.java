package io.queztl.cluster.member;

import io.queztl.api.cluster.ClusterStatus;
import io.queztl.api.cluster.NodeAddress;
import io.queztl.api.cluster.NodeInfo;
import io.queztl.base.Secret;
import io.queztl.base.files.Home;
import io.queztl.cluster.raft.RaftStore;
import io.queztl.cluster.state.ClusterState;
import io.queztl.limits.Evidence;
import io.queztl.node.LocalNode;
import io.queztl.store.cluster.MemberFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CopyOnWriteArrayList;
import org.jspecify.annotations.Nullable;

/** A node in this JVM: real Ratis and TLS on loopback, without parts. */
final class TestNode {
    final String name;
    final NodeAddress address;
    final Path folder;
    final Home home;
    final List<String> log = new CopyOnWriteArrayList<>();
    private volatile @Nullable Cluster cluster;
    private MemberService service;

    TestNode(String name, NodeAddress address, Path folder) throws IOException {
        this.name = name;
        this.address = address;
        this.folder = folder;
        Files.createDirectory(
                folder,
                PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
        home =
                new Home(
                        Map.of(
                                "XDG_DATA_HOME", folder.toString(),
                                "XDG_RUNTIME_DIR", folder.toString(),
                                "QUEZTL_FAILPOINTS", folder.toString(),
                                "QUEZTL_CLUSTER_TIME_SCALE",
                                        System.getenv()
                                                .getOrDefault("QUEZTL_CLUSTER_TIME_SCALE", "3")));
        service = create(ClusterState.VERSION);
    }

    private MemberService create(int version) {
        return new MemberService(
                new LocalNode(home),
                version,
                built -> {
                    cluster = built;
                    return List.of();
                },
                this::note);
    }

    private void note(String line) {
        log.add(line);
        Evidence.note(name + ": " + line);
    }

    MemberService service() {
        return service;
    }

    Cluster cluster() {
        return Objects.requireNonNull(cluster);
    }

    RaftStore store() {
        return (RaftStore) cluster().store();
    }

    Path files() {
        return MemberFile.folder(home);
    }

    boolean isMember() {
        return MemberFile.exists(home);
    }

    Secret token() throws InterruptedException {
        return service.token(Duration.ofHours(1));
    }

    ClusterStatus join(Secret token) throws InterruptedException {
        return service.join(token, name, address, this::note);
    }

    ClusterStatus status() {
        return Objects.requireNonNull(service.status());
    }

    /** Returns the names of the voters, with the leader. */
    List<String> voters() {
        return status().nodes().stream()
                .filter(node -> !node.role().equals("listener"))
                .map(NodeInfo::name)
                .toList();
    }

    /** Stops the node's daemon. */
    void stop() throws IOException {
        service.close();
    }

    /** Starts its daemon again. */
    void start() throws IOException, InterruptedException {
        start(ClusterState.VERSION);
    }

    /** Starts it as a Queztl that supports a state version. */
    void start(int version) throws IOException, InterruptedException {
        stop();
        service = create(version);
        service.resume();
    }
}
