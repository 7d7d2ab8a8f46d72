package io.queztl.node;

import io.queztl.api.GroupService;
import io.queztl.api.Node;
import io.queztl.api.SnapshotService;
import io.queztl.api.VmDefinition;
import io.queztl.api.VmDetails;
import io.queztl.api.VmEvent;
import io.queztl.api.VmInfo;
import io.queztl.api.VmUpdate;
import io.queztl.api.cluster.ClusterService;
import io.queztl.api.control.Follower;
import io.queztl.api.resource.NetworkService;
import io.queztl.api.resource.VolumeService;
import io.queztl.base.CommandException;
import io.queztl.linux.Log;
import io.queztl.store.cluster.MemberFile;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.function.Consumer;

/**
 * The node of a command on a cluster member. It serves this node's VMs itself, and sends the daemon
 * the calls for other VMs, for lists, and for anything that takes a name in the cluster.
 */
final class MemberNode extends RoutingNode {
    private static final Duration EXPLANATION = Duration.ofSeconds(3);

    private final LocalNode local;
    private final Node daemon;
    private final String self;

    private MemberNode(LocalNode local, Node daemon, String self) {
        super(local, vm -> locate(local, daemon, self, vm));
        this.local = local;
        this.daemon = daemon;
        this.self = self;
    }

    /** Returns the node of a member, or {@code local} if it has just left its cluster. */
    static Node of(LocalNode local) {
        MemberFile member = MemberFile.withoutKey(local.home());
        return member == null
                ? local
                : new MemberNode(
                        local, new DaemonClient(local.home()).service(Node.class), member.name());
    }

    private static Route locate(LocalNode local, Node daemon, String self, String vm) {
        VmPresence here = local.presence(vm);
        // A VM that is leaving and has no process here may already run at its target.
        if (here != null && (here.running() || !here.leaving())) {
            return new Route(local, self, here.id(), local::presence);
        }
        // A follower must not start the daemon of a node that has left, or was deleted.
        return new Route(MemberFile.exists(local.home()) ? daemon : local, null, null, _ -> null);
    }

    @Override
    public VmInfo create(VmDefinition definition) throws IOException {
        return staysHere(definition)
                ? local.create(definition).on(self)
                : daemon.create(withFolder(definition));
    }

    @Override
    public String run(VmDefinition definition, Consumer<String> progress)
            throws IOException, InterruptedException {
        return staysHere(definition)
                ? local.run(definition, progress)
                : daemon.run(withFolder(definition), progress);
    }

    /** The daemon has another working directory. */
    private static VmDefinition withFolder(VmDefinition vm) {
        return vm.withFolder((vm.folder() == null ? Path.of("") : vm.folder()).toAbsolutePath());
    }

    @Override
    public VmInfo update(String vm, VmUpdate change) throws IOException, InterruptedException {
        return change.name() != null
                        || change.ha() != null
                        || change.changesDevices()
                        || change.storage() != null
                ? daemon.update(vm, change)
                : router().call(vm, (route, key) -> route.named(route.node().update(key, change)));
    }

    @Override
    public VmDetails inspect(String vm) {
        VmDetails details = super.inspect(vm);
        DaemonClient client = new DaemonClient(local.home());
        // Inspecting a VM of this node neither starts the daemon nor depends on it.
        if (details.scheduling() != null || details.info().id() == null || !client.isRunning()) {
            return details;
        }
        try {
            return details.explained(
                    client.service(ClusterService.class, EXPLANATION)
                            .explain(details.info().key()));
        } catch (CommandException e) {
            Log.debug(MemberNode.class, "asking why a VM is on its node", e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        return details;
    }

    @Override
    public List<VmInfo> list(boolean all) throws IOException {
        return daemon.list(all);
    }

    @Override
    public void watch(Instant from, Consumer<VmEvent> listener, Follower follower)
            throws IOException, InterruptedException {
        daemon.watch(from, listener, follower);
    }

    @Override
    public SnapshotService snapshots() {
        return new MemberSnapshots(local, daemon.snapshots(), router());
    }

    @Override
    public NetworkService networks() {
        return daemon.networks();
    }

    @Override
    public GroupService groups() {
        return new DaemonClient(local.home()).service(GroupService.class);
    }

    @Override
    public VolumeService volumes() {
        return new MemberVolumes(local.volumes(), daemon.volumes());
    }
}
