package io.queztl.cluster;

import io.queztl.api.GroupService;
import io.queztl.api.Node;
import io.queztl.api.access.AccessService;
import io.queztl.api.backup.BackupService;
import io.queztl.api.cluster.ClusterService;
import io.queztl.api.cluster.FailoverService;
import io.queztl.api.cluster.Invitations;
import io.queztl.api.cluster.MigrationService;
import io.queztl.api.rpc.RpcServer;
import io.queztl.api.task.TaskLog;
import io.queztl.api.task.TaskService;
import io.queztl.base.process.NodeLog;
import io.queztl.cluster.backup.Backups;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.member.ClusterPart;
import io.queztl.cluster.member.MemberService;
import io.queztl.cluster.peer.LocalListener;
import io.queztl.cluster.state.ClusterState;
import io.queztl.node.LocalNode;
import io.queztl.store.backup.Storages;
import io.queztl.store.cluster.MemberFile;
import java.io.IOException;
import java.lang.invoke.MethodHandles;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * A daemon's one entry to the cluster. It serves this user's commands on the private socket, and
 * starts and stops the parts when the node joins and leaves. Without a cluster it loads no class of
 * Ratis.
 */
public final class ClusterHost implements AutoCloseable {
    private final LocalNode local;
    private final Function<Cluster, List<ClusterPart>> daemonParts;
    private final MemberService members;
    private final Parts alone;
    private final Node node;
    private final Backups backups;
    private volatile Parts joined;
    private @Nullable LocalListener listener;

    /**
     * Creates the host of a node, and starts nothing yet.
     *
     * @param daemonParts builds further parts, each time the node becomes a member
     */
    public ClusterHost(
            LocalNode local, Function<Cluster, List<ClusterPart>> daemonParts, NodeLog log) {
        this.local = local;
        this.daemonParts = daemonParts;
        alone = Parts.alone(local);
        joined = alone;
        members = new MemberService(local, ClusterState.VERSION, this::build, log);
        node =
                (Node)
                        Proxy.newProxyInstance(
                                Node.class.getClassLoader(),
                                new Class<?>[] {Node.class},
                                (_, method, arguments) -> call(method, arguments));
        InstantSource clock = InstantSource.system();
        backups =
                new Backups(
                        local,
                        node,
                        () -> parts().membership(),
                        Storages.of(local.home(), clock),
                        clock,
                        log);
    }

    private List<ClusterPart> build(Cluster cluster) {

        Parts parts = Parts.of(cluster);
        joined = parts;
        List<ClusterPart> all = new ArrayList<>(parts.all());
        all.add(backups.join(cluster));
        all.addAll(daemonParts.apply(cluster));
        return all;
    }

    private Parts parts() {
        return members.isRunning() ? joined : alone;
    }

    private @Nullable Object call(Method method, @Nullable Object @Nullable [] arguments)
            throws Throwable {
        Parts parts = parts();
        if (method.getReturnType() == ClusterService.class) {
            return members;
        }
        if (method.getReturnType() == BackupService.class) {
            return backups;
        }
        if (method.getReturnType() == MigrationService.class) {
            return parts.migrations();
        }
        if (method.getReturnType() == GroupService.class) {
            return parts.groups();
        }
        // Not Method.invoke: under Queztl's JVM options it is a native frame, which pins a virtual
        // thread to its carrier. A few event streams would then block all other requests.
        return MethodHandles.publicLookup()
                .unreflect(method)
                .bindTo(parts.node())
                .invokeWithArguments(arguments == null ? List.of() : Arrays.asList(arguments));
    }

    /** Follows joining and leaving. */
    private final class Failovers implements FailoverService {
        private FailoverService ofMember() {
            if (parts().failovers() instanceof FailoverService service) {
                return service;
            }
            throw MemberFile.notAMember();
        }

        @Override
        public String order(String vm, boolean force, Consumer<String> progress)
                throws InterruptedException {
            return ofMember().order(vm, force, progress);
        }

        @Override
        public void shutDown(boolean undo, Consumer<String> progress) throws InterruptedException {
            ofMember().shutDown(undo, progress);
        }
    }

    /**
     * Resumes the node's membership without waiting for a quorum, and opens the private socket.
     *
     * @param access is served there, too, and so is {@code tasks}
     * @param scheduled lists the work of schedules
     */
    public synchronized void start(AccessService access, TaskLog scheduled, TaskService tasks)
            throws IOException, InterruptedException {
        members.resume();
        RpcServer server = new RpcServer(local.home());
        server.add(Node.class, node);
        server.add(Invitations.class, members.invitations());
        server.add(FailoverService.class, failovers());
        server.add(AccessService.class, access);
        server.add(TaskService.class, tasks);
        listener = LocalListener.open(local.home(), server);
        backups.start(scheduled);
    }

    /**
     * Returns the node for the daemon's clients. It follows joining and leaving, but the services
     * that it returns do not; ask for them for each request.
     */
    public Node node() {
        return node;
    }

    /** Returns what users can order of failover. */
    public FailoverService failovers() {
        return new Failovers();
    }

    /** Returns whether the daemon must not exit for idleness. */
    public synchronized boolean needed() {
        return MemberFile.exists(local.home())
                || backups.needed()
                || (listener != null && listener.busy());
    }

    @Override
    public synchronized void close() throws IOException {
        try (members;
                backups) {
            if (listener != null) {
                listener.close();
            }
        }
    }
}
