package io.queztl.node;

import io.queztl.api.HostUsage;
import io.queztl.api.Node;
import io.queztl.api.SnapshotService;
import io.queztl.api.StopOptions;
import io.queztl.api.StreamRequest;
import io.queztl.api.VmDefinition;
import io.queztl.api.VmDetails;
import io.queztl.api.VmEvent;
import io.queztl.api.VmExit;
import io.queztl.api.VmInfo;
import io.queztl.api.VmRef;
import io.queztl.api.VmUpdate;
import io.queztl.api.backup.BackupService;
import io.queztl.api.cluster.ClusterService;
import io.queztl.api.cluster.MigrationService;
import io.queztl.api.control.ControlClient;
import io.queztl.api.control.Follower;
import io.queztl.api.control.Operation;
import io.queztl.api.control.Operations;
import io.queztl.api.control.VmStream;
import io.queztl.api.resource.ImageService;
import io.queztl.api.resource.NetworkService;
import io.queztl.api.resource.VolumeService;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.Restart;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.guests.identity.DisksInUse;
import io.queztl.guests.identity.StoredIdentity;
import io.queztl.linux.Log;
import io.queztl.node.migration.LocalMigrations;
import io.queztl.store.cluster.MemberFile;
import io.queztl.store.vm.Restarts;
import io.queztl.store.vm.RunWatch;
import io.queztl.store.vm.StoredDefinition;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmRun;
import io.queztl.store.vm.VmStore;
import io.queztl.vmm.config.AgentConfig;
import io.queztl.vmm.config.MachineIdentity;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The node of this host and one {@link Home}. It needs no daemon: its state is the VM store and the
 * runners' control sockets, so any number of processes can use the same Home at once.
 *
 * <p>Beyond {@link Node}, it offers what only a caller on this host can use, such as access to a
 * VM's folder.
 */
public final class LocalNode implements Node {
    private static final int POLL_MILLIS = 20;

    private final Home home;
    private final Launcher launcher;
    private final StartQueue queue;
    private final @Nullable Supervision supervision;
    private final VmCatalog catalog;
    private final StartGate gate;
    private final VmWaiter waiter = new VmWaiter();

    /** The names of the forks that are being started. */
    private final Set<String> forkNames = ConcurrentHashMap.newKeySet();

    /** Creates a node that starts VMs at once, and the daemon for VMs with a restart policy. */
    public LocalNode(Home home) {
        this(home, new Launcher(home), StartQueue.unlimited(), null);
    }

    /**
     * Creates a node.
     *
     * @param supervision null to start the daemon for VMs with a restart policy
     */
    public LocalNode(
            Home home, Launcher launcher, StartQueue queue, @Nullable Supervision supervision) {
        this.home = home;
        this.launcher = launcher;
        this.queue = queue;
        this.supervision = supervision;
        catalog = new VmCatalog(home);
        gate = new StartGate(home);
    }

    /** Returns the folders and settings of this node. */
    public Home home() {
        return home;
    }

    /** Returns the store of the persistent VMs. */
    public VmStore store() {
        return catalog.store();
    }

    /** Returns the queue that all starts of this node pass through. */
    public StartQueue queue() {
        return queue;
    }

    /** Prepares for the first VM of an image in the background, if it has a standby runner. */
    public void expect(VmSpec spec) {
        launcher.expect(spec);
    }

    @Override
    public SnapshotService snapshots() {
        return snapshots(VmRegistry.NONE);
    }

    /** Returns the snapshots, with a registry for the persistent VMs that start from them. */
    public SnapshotService snapshots(VmRegistry registry) {
        return new LocalSnapshots(this, forkNames, registry);
    }

    @Override
    public NetworkService networks() {
        return new LocalNetworks(home, catalog);
    }

    @Override
    public VolumeService volumes() {
        return new LocalVolumes(home);
    }

    @Override
    public ImageService images() {
        return new LocalImages(home);
    }

    @Override
    public BackupService backups() {
        return new DaemonClient(home).service(BackupService.class);
    }

    @Override
    public ClusterService cluster() {
        return new DaemonClient(home).service(ClusterService.class);
    }

    @Override
    public MigrationService migrations() {
        return new LocalMigrations(
                home, () -> new DaemonClient(home).service(MigrationService.class));
    }

    // ---- creating and starting

    @Override
    public VmInfo create(VmDefinition definition) throws IOException {
        return get(create(definition, VmStore.newId(), vm -> {}).id());
    }

    /**
     * Creates a persistent VM with further files, which appear atomically with it.
     *
     * @param id from {@link VmStore#newId}
     */
    public <E extends Exception> StoredVm create(
            VmDefinition definition, String id, VmStore.Filling<E> filling) throws E, IOException {
        String name = definition.spec().name();
        if (name != null) {
            catalog.requireFree(name);
        }
        List<String> running = name == null ? runningNames() : List.of();
        StoredVm vm = createUnnamed(definition, id, filling);
        try {
            return name == null
                    ? store().nameAutomatically(vm, running::contains)
                    : store().name(vm, name);
        } catch (CommandException e) {
            store().remove(vm);
            throw e;
        }
    }

    private <E extends Exception> StoredVm createUnnamed(
            VmDefinition definition, String id, VmStore.Filling<E> filling) throws E {
        if (definition.autoRemove()) {
            throw CommandException.usage(
                    "an auto-removed VM exists only while it runs; run it instead of creating it.");
        }
        check(definition);
        return StoredDefinition.<E>create(
                home,
                id,
                definition,
                vm -> {
                    new StoredIdentity(home, vm).create(definition.spec().guest());
                    filling.fill(vm);
                });
    }

    private void check(VmDefinition definition) {
        definition.validate();
        if (definition.placement().hasRules() && !MemberFile.exists(home)) {
            throw CommandException.usage(
                    "node labels, affinity and anti-affinity need a cluster, and this node is in no cluster; see 'queztl cluster --help'.");
        }
        if (definition.placement().failsOver()) {
            requireFailover(definition);
        }
        if (definition.node() != null && !definition.node().equals(VmDefinition.LOCAL)) {
            throw CommandException.usage(
                    "cannot place the VM on node '%s': this node is in no cluster; see 'queztl cluster --help'."
                            .formatted(definition.node()));
        }
    }

    private void requireFailover(VmDefinition definition) {
        if (!MemberFile.exists(home)) {
            throw CommandException.usage(
                    "--ha needs a cluster, and this node is in none; see 'queztl cluster --help'.");
        }
        if (definition.autoRemove() || VmDefinition.LOCAL.equals(definition.node())) {
            throw CommandException.usage(
                    "a VM with --ha needs a record in the cluster; leave out --rm and --local.");
        }
    }

    @Override
    public String run(VmDefinition definition, Consumer<String> progress)
            throws IOException, InterruptedException {
        if (!definition.autoRemove()) {
            return run(definition, vm -> {}, progress);
        }
        check(definition);
        return queue.inTurn(
                progress, () -> launcher.startTransient(definition.withNode(null), progress));
    }

    /** Runs a new persistent VM with further files, which appear atomically with it. */
    public <E extends Exception> String run(
            VmDefinition definition, VmStore.Filling<E> filling, Consumer<String> progress)
            throws E, IOException, InterruptedException {
        return run(definition, VmStore.newId(), filling, progress);
    }

    /**
     * Runs a new persistent VM under a given id.
     *
     * @param id from {@link VmStore#newId}
     */
    public <E extends Exception> String run(
            VmDefinition definition,
            String id,
            VmStore.Filling<E> filling,
            Consumer<String> progress)
            throws E, IOException, InterruptedException {
        StoredVm vm = createUnnamed(definition, id, filling);
        String name;
        try {
            name =
                    queue.inTurn(
                            progress,
                            () -> launcher.startAs(vm, definition.spec().name(), progress));
        } catch (IOException | InterruptedException | RuntimeException e) {
            // A VM whose guest has run stays: its log explains why its command failed.
            if (vm.exists() && vm.run() == null) {
                discard(vm, e);
            }
            throw e;
        }
        supervise(definition.restart());
        if (definition.placement().failsOver()) {
            WantedRecord.awaitStart(home, vm, progress);
        }
        return name;
    }

    private void discard(StoredVm vm, Exception failure) {
        try {
            store().remove(vm);
        } catch (CommandException e) {
            failure.addSuppressed(e);
        }
    }

    @Override
    public void start(String vm, Consumer<String> progress)
            throws IOException, InterruptedException {
        StoredVm stored = catalog.persistent(vm);
        boolean leased = needsLease(stored);
        if (leased || !stored.running() && !gate.isOpen(stored)) {
            ensureDaemon();
        }
        if (!stored.running()) {
            gate.await(stored, leased, progress);
        }
        startInTurn(stored, current -> true, progress);
        if (leased) {
            WantedRecord.awaitStart(home, stored, progress);
        }
    }

    /** A damaged VM does not start, and must still be stopped and removed. */
    private boolean needsLease(StoredVm vm) {
        try {
            return MemberFile.exists(home) && StoredDefinition.placement(vm).failsOver();
        } catch (CommandException e) {
            return false;
        }
    }

    /**
     * Starts a VM in its turn, without a user's command; not while the host shuts down.
     *
     * @param due tested right before the launch, when a stop can no longer go unnoticed
     */
    public void startIf(StoredVm stored, Predicate<StoredVm> due, Consumer<String> progress)
            throws IOException, InterruptedException {
        startInTurn(stored, current -> !HostPower.isStopping(home) && due.test(current), progress);
    }

    private void startInTurn(StoredVm stored, Predicate<StoredVm> due, Consumer<String> progress)
            throws IOException, InterruptedException {
        if (stored.running()) {
            return;
        }
        queue.start(
                stored.id(),
                progress,
                () -> {
                    // It may have been renamed, started or removed while it was queued.
                    StoredVm current = store().find(stored.id());
                    return current == null || current.running() || !due.test(current)
                            ? ""
                            : launcher.start(current, progress);
                });
        supervise(stored.metadata().restart());
    }

    private void supervise(Restart restart) throws IOException, InterruptedException {
        if (!restart.equals(Restart.NO)) {
            ensureDaemon();
        }
    }

    private void ensureDaemon() throws IOException, InterruptedException {
        if (supervision == null) {
            new DaemonClient(home).ensureRunning();
        } else {
            supervision.ensure();
        }
    }

    // ---- changing, stopping and removing

    @Override
    public VmInfo update(String vm, VmUpdate change) throws IOException, InterruptedException {
        String key = new VmUpdater(this, catalog).update(vm, change);
        if (change.restart() != null) {
            supervise(change.restart());
        }
        return get(key);
    }

    @Override
    public boolean stop(String vm, StopOptions how) throws InterruptedException {
        if (catalog.isTransient(vm)) {
            try (VmStopper stopper = VmStopper.ofTransient(catalog, vm)) {
                stopper.stop(how);
            }
            return true;
        }
        return stop(catalog.persistent(vm), how);
    }

    private boolean stop(StoredVm vm, StopOptions how) throws InterruptedException {
        boolean active = Restarts.pending(vm);
        suppressRestart(vm);
        active |= queue.cancel(vm.id());
        // A runner that this node has just launched does not hold the VM's lock yet.
        while (queue.isLaunching(vm.id()) && !vm.running()) {
            TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
        }
        RunWatch watch = new RunWatch(vm);
        if (watch.running()) {
            active = true;
            try (VmStopper stopper = VmStopper.ofPersistent(catalog, vm)) {
                stopper.stop(how);
            }
        }
        watch.running();
        watch.requireNotLeft();
        // A runner that was still starting has marked the VM as wanted again.
        if (suppressRestart(vm) instanceof Exception e) {
            vm.warn(
                    LocalNode.class,
                    "cannot record the stop",
                    e,
                    "its restart policy may start it again; check the data folder's"
                            + " disk, and stop it again");
        }
        if (needsLease(vm)) {
            try {
                ensureDaemon();
                WantedRecord.awaitStop(home, vm);
            } catch (IOException e) {
                throw WantedRecord.stopNotRecorded(vm);
            }
        }
        return active;
    }

    /** Returns why the stop could not be recorded, or null. A full disk must not prevent it. */
    private @Nullable Exception suppressRestart(StoredVm vm) {
        try {
            store().change(vm, metadata -> metadata.wanted(false));
            return vm.metadataDamage() instanceof String damage ? new IOException(damage) : null;
        } catch (CommandException e) {
            return vm.metadata().restart().equals(Restart.NO) ? null : e;
        }
    }

    @Override
    public void remove(String vm, boolean force) throws InterruptedException {
        if (force && store().find(vm) == null) {
            stop(vm, StopOptions.DISCARD);
            return;
        }
        StoredVm stored = catalog.persistent(vm);
        if (force) {
            stop(stored, StopOptions.DISCARD);
        } else if (stored.running() || queue.isLaunching(stored.id())) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "VM '%s' is running; stop it with 'queztl stop %s', or force the removal (rm -f)."
                            .formatted(stored.title(), stored.title()));
        }
        queue.cancel(stored.id());
        waiter.removing(stored);
        store().remove(stored);
    }

    // ---- queries

    @Override
    public VmRef resolve(String vm) {
        StoredVm stored = store().find(vm);
        if (stored != null) {
            return new VmRef(stored.id(), stored.title());
        }
        if (!catalog.isTransient(vm)) {
            throw VmCatalog.notFound(vm);
        }
        return new VmRef(null, vm);
    }

    @Override
    public @Nullable VmInfo find(String vm) {
        return catalog.find(vm);
    }

    @Override
    public VmInfo get(String vm) {
        VmInfo info = find(vm);
        if (info == null) {
            throw VmCatalog.notFound(vm);
        }
        return info;
    }

    @Override
    public VmDetails inspect(String vm) {
        VmInfo info = get(vm);
        if (info.id() == null) {
            return new VmDetails(info, null, null);
        }
        StoredVm stored = store().get(info.id());
        List<VmDetails.Warning> warnings = store().journal().warnings(stored);
        if (info.state().equals(VmInfo.DAMAGED)) {
            return new VmDetails(info, null, null, null, null, warnings, null);
        }
        VmDefinition definition = StoredDefinition.read(stored, home);
        return new VmDetails(
                info,
                definition,
                stored.log().toString(),
                null,
                NodeFacts.cannot(home, definition, stored),
                warnings,
                machine(stored, definition.spec()));
    }

    /** Returns null if a file is damaged; the next start reports that. */
    private VmDetails.@Nullable Machine machine(StoredVm vm, VmSpec spec) {
        try {
            MachineIdentity identity = new StoredIdentity(home, vm).ofNextBoot(spec);
            return new VmDetails.Machine(
                    Objects.toString(identity.uuid(), null),
                    identity.macs().stream().map(String::valueOf).toList(),
                    DisksInUse.of(home, vm, spec),
                    addresses(vm, spec));
        } catch (IOException | CommandException e) {
            Log.debug(LocalNode.class, "the identity and disks of a VM", e);
            return null;
        }
    }

    private @Nullable List<String> addresses(StoredVm vm, VmSpec spec) {
        if (!(spec.guest() instanceof Guest.Firmware)
                || spec.devices(AgentConfig.class).isEmpty()
                || !vm.running()) {
            return null;
        }
        try {
            List<String> addresses = call(vm.id(), new Operation.Addresses()).addresses();
            return addresses.isEmpty() ? null : addresses;
        } catch (CommandException e) {
            Log.debug(LocalNode.class, "the addresses of a guest", e);
            return null;
        }
    }

    @Override
    public List<VmInfo> list(boolean all) throws IOException {
        return catalog.list(all);
    }

    /** Lists the VMs in a limited time; those that have not answered by then are silent. */
    public List<VmInfo> list(boolean all, Duration limit) throws IOException, InterruptedException {
        return catalog.list(all, limit);
    }

    /** Returns whether and how this node has a VM, without querying it; null if it has none. */
    public @Nullable VmPresence presence(String vm) {
        VmPresence found = catalog.presence(vm);
        return found != null
                        && found.id() instanceof String id
                        && gate.hasMoved(new StoredVm(id, null, store().path(id)))
                ? null
                : found;
    }

    @Override
    public HostUsage usage(String vm) {
        VmInfo info = get(vm);
        try {
            if (info.pid() != null) {
                return HostUsage.of(info.pid());
            }
        } catch (IOException e) {
            // It has just ended.
        }
        throw VmCatalog.notRunning(info.name());
    }

    /** Lists the names of the running VMs without querying them, which is slow on a busy host. */
    public List<String> runningNames() throws IOException {
        return catalog.sockets().names();
    }

    /** Returns the newest persistent VM that has a label, or null. */
    public @Nullable VmRef withLabel(String key, String value) {
        for (StoredVm vm : store().list()) {
            if (value.equals(vm.metadata().labels().get(key))) {
                return new VmRef(vm.id(), vm.title());
            }
        }
        return null;
    }

    @Override
    public VmExit await(String vm) throws InterruptedException {
        if (!catalog.isTransient(vm)) {
            return waiter.awaitStopped(catalog.persistent(vm));
        }
        try (ControlClient client = connect(vm)) {
            client.awaitEnd(Integer.MAX_VALUE);
        }
        return VmExit.UNKNOWN;
    }

    /**
     * Waits for the end of a run that may not have started yet. If the VM is removed first, returns
     * the exit of its last run.
     *
     * @param after the {@link VmRun#number} of the previous run; 0 to wait for the first one
     */
    public VmExit awaitRun(StoredVm vm, long after) throws InterruptedException {
        return waiter.awaitRun(vm, after);
    }

    @Override
    public void watch(Instant from, Consumer<VmEvent> listener, Follower follower)
            throws IOException, InterruptedException {
        store().journal().watch(from, listener, follower);
    }

    // ---- running VMs

    @Override
    public <R extends Record> R call(String vm, Operation<R> operation) {
        try (ControlClient client = connect(vm)) {
            return Operations.ask(client, operation);
        }
    }

    @Override
    public VmStream open(String vm, StreamRequest request) throws IOException {
        return new VmStreams(home, catalog).open(vm, request);
    }

    /**
     * Connects to the control socket of a VM, for several requests in a row.
     *
     * @throws CommandException if the VM is not running
     */
    public ControlClient connect(String vm) {
        return catalog.connect(vm);
    }
}
