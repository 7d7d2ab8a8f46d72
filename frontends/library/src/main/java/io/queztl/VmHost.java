package io.queztl;

import io.queztl.api.ForkOptions;
import io.queztl.api.Node;
import io.queztl.api.RestoreOptions;
import io.queztl.api.VmDefinition;
import io.queztl.api.VmDefinitionJson;
import io.queztl.api.VmRef;
import io.queztl.api.cluster.ClusterStatus;
import io.queztl.api.cluster.NodeInfo;
import io.queztl.api.resource.NetworkRequest;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.node.Launcher;
import io.queztl.node.LocalNode;
import io.queztl.node.NameHolder;
import io.queztl.node.Nodes;
import io.queztl.node.SpecResolver;
import io.queztl.node.StartQueue;
import io.queztl.node.Supervisor;
import io.queztl.store.access.AuditText;
import io.queztl.store.access.OwnerAudit;
import io.queztl.store.cluster.MemberFile;
import io.queztl.store.vm.OwnedVms;
import io.queztl.store.vm.VmStore;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The folders in which VMs, images, snapshots and networks are stored. The static methods of {@link
 * Vm} use {@link #local}; {@link #of} separates a program's VMs from the user's others. All methods
 * are thread-safe.
 */
public final class VmHost {
    /** A library prints nothing, so the progress lines of a start are dropped. */
    static final Consumer<String> NO_PROGRESS = line -> {};

    private static final class Local {
        static final VmHost HOST = of(System.getenv());
    }

    private final Home home;
    private final LocalNode node;
    private final OwnedVms owned;
    private @Nullable Thread supervisor;

    private VmHost(Home home) {
        this.home = home;
        Launcher launcher = new Launcher(home).withParent(ProcessHandle.current().pid());
        node = new LocalNode(home, launcher, StartQueue.unlimited(), this::supervise);
        owned = new OwnedVms(this::node, home);
    }

    /** Returns the host that {@code queztl} commands in this program's environment use. */
    public static VmHost local() {
        return Local.HOST;
    }

    /**
     * Returns a host with other environment variables.
     *
     * @param environment all variables of the VMs' processes; {@code XDG_DATA_HOME}, {@code
     *     XDG_RUNTIME_DIR} and {@code XDG_CACHE_HOME} choose the folders
     */
    public static VmHost of(Map<String, String> environment) {
        return Failures.call(() -> new VmHost(new Home(Map.copyOf(environment))));
    }

    /** Returns a builder for a VM on this host. */
    public VmBuilder builder() {
        return new VmBuilder(this);
    }

    /**
     * Returns a VM that can {@linkplain Vm#boot boot}, from the JSON that {@code queztl run
     * --print-spec} prints. It gets no further device, so {@link Vm#exec} needs {@code agent} among
     * them.
     *
     * @throws QueztlException if it describes no valid VM, or has a placement in a cluster
     */
    public Vm fromDescription(String json) {
        return Failures.call(() -> {
            String source = "the text";
            VmDefinition definition =
                    VmDefinitionJson.readDescription(VmSpecJson.parse(json, source), source, home);
            if (!definition.placement().isDefault()) {
                throw CommandException.usage(
                        "the library creates its VMs on its own host; leave 'placement' out.");
            }
            return new Vm(this, definition);
        });
    }

    /** Starts a VM from a snapshot, which does not change. */
    public Vm restore(String snapshot) {
        return Failures.call(() -> {
            owned.removeAbandoned();
            String name =
                    node.snapshots().restore(snapshot, RestoreOptions.named(null), NO_PROGRESS);
            audit("snapshot.restore", snapshot + " -> " + name);
            return adopt(name);
        });
    }

    /** Deletes a snapshot. VMs that were restored from it keep running. */
    public void deleteSnapshot(String snapshot) {
        Failures.run(() -> node().snapshots().remove(snapshot));
        audit("snapshot.remove", snapshot);
    }

    /** Creates a named network with a free subnet. It exists until it is deleted. */
    public Network createNetwork(String name) {
        Failures.run(() -> node.networks().create(NetworkRequest.named(name)));
        audit("network.create", name);
        return Network.named(name);
    }

    /** Deletes a named network to which no VM, running or stopped, is connected. */
    public void deleteNetwork(String name) {
        Failures.run(() -> node.networks().remove(name));
        audit("network.remove", name);
    }

    /** Lists the nodes of this host's cluster; none if it is in no cluster. */
    public List<ClusterNode> nodes() {
        if (!MemberFile.exists(home)) {
            return List.of();
        }
        return Failures.call(() -> {
            ClusterStatus status = node.cluster().status();
            return status == null
                    ? List.<ClusterNode>of()
                    : status.nodes().stream().map(each -> describe(each, status)).toList();
        });
    }

    private static ClusterNode describe(NodeInfo node, ClusterStatus status) {
        return new ClusterNode(
                node.name(),
                node.address(),
                node.name().equals(status.self()),
                node.name().equals(status.leader()),
                node.reachable(),
                node.drained(),
                node.cpus(),
                node.usedCpus(),
                node.memoryBytes(),
                node.freeMemoryBytes(),
                node.vms());
    }

    /**
     * Returns a handle on a VM that exists, on this host or on any node of its cluster. This
     * program does not own it: neither {@link Vm#close} nor the program's end affects it.
     *
     * @param vm a name, an id, or an unambiguous prefix of an id
     */
    public Vm attach(String vm) {
        return Failures.call(() -> new Vm(this, new VmHandle(this, node().resolve(vm), false)));
    }

    /**
     * Reaches a VM wherever it is, since it may have migrated. New VMs are created on {@link #node}
     * itself, without the cluster.
     */
    Node node() {
        return Nodes.over(node);
    }

    /** The local node for a VM of this program that is still here, which then needs no cluster. */
    Node nodeOf(String id) {
        return owned.contains(id) && node.store().find(id) != null ? node : node();
    }

    Home home() {
        return home;
    }

    /** Records a change in the audit log. */
    void audit(String action, String subject) {
        OwnerAudit.ofLibrary(home).done(action, subject);
    }

    SpecResolver resolver() {
        return new SpecResolver(home);
    }

    /** Creates a VM that belongs to this program, and returns its id. */
    String create(VmDefinition definition) throws IOException, InterruptedException {
        owned.removeAbandoned();
        String id = VmStore.newId();
        owned.add(id);
        try {
            audit("vm.create", node.create(definition, id, vm -> {}).title());
        } catch (IOException | RuntimeException e) {
            owned.remove(id);
            throw e;
        }
        return id;
    }

    /**
     * Creates and starts a VM that belongs to this program, and returns its name.
     *
     * @param created receives its id before it starts, so that the caller can remove it if it fails
     */
    String run(VmDefinition definition, Consumer<String> created)
            throws IOException, InterruptedException {
        owned.removeAbandoned();
        NameHolder holder = NameHolder.of(node, definition.spec().name());
        try {
            String name =
                    node.run(
                            definition,
                            vm -> {
                                owned.add(vm.id());
                                created.accept(vm.id());
                            },
                            NO_PROGRESS);
            audit("vm.run", name);
            return name;
        } finally {
            holder.recordRename(this::audit);
        }
    }

    /** Starts a copy of a running VM. */
    Vm fork(String id) throws IOException, InterruptedException {
        String name = nodeOf(id).snapshots().fork(id, ForkOptions.of(1), NO_PROGRESS).getFirst();
        audit("snapshot.fork", AuditText.vmName(home, id) + " -> " + name);
        return adopt(name);
    }

    private Vm adopt(String name) throws IOException {
        VmRef vm = node().resolve(name);
        owned.add(vm.key());
        return new Vm(this, new VmHandle(this, vm));
    }

    void remove(String id) throws IOException, InterruptedException {
        owned.remove(id);
        synchronized (this) {
            if (supervisor != null && owned.isEmpty()) {
                supervisor.interrupt();
                supervisor = null;
            }
        }
    }

    /** A program has no daemon, so one of its threads applies the restart policies of its VMs. */
    private synchronized void supervise() {
        if (supervisor == null) {

            Supervisor restarts = new Supervisor(node, Supervisor::warn, owned::contains);
            supervisor =
                    Thread.ofPlatform()
                            .daemon()
                            .name("queztl-restarts")
                            .start(() -> restarts.run(false));
        }
    }
}
