package io.queztl.cluster.migration;

import io.queztl.api.cluster.MigrationTicket;
import io.queztl.api.cluster.NodeAddress;
import io.queztl.api.control.VmStream;
import io.queztl.api.migration.ListenRange;
import io.queztl.api.migration.ReceiveRequest;
import io.queztl.api.migration.RunnerDescription;
import io.queztl.api.spec.DiskVolumes;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.api.spec.VolumePaths;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.LockFile;
import io.queztl.base.process.Failpoints;
import io.queztl.cluster.content.ContentReceiver;
import io.queztl.cluster.content.Download;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.network.VmNetworking;
import io.queztl.cluster.scheduler.Demand;
import io.queztl.cluster.scheduler.Scheduler;
import io.queztl.cluster.view.VmOwner;
import io.queztl.guests.oci.RootDisk;
import io.queztl.linux.DurableFiles;
import io.queztl.node.migration.MigrationEndpoint;
import io.queztl.store.transfer.TreeReceiver;
import io.queztl.store.vm.Place;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmMetadata;
import io.queztl.store.vm.VmStore;
import io.queztl.store.volume.VolumeStore;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** This node's {@link MigrationTarget}. */
final class Arrivals implements MigrationTarget {
    /** How long the runner of an earlier migration of the same VM may take to end. */
    private static final Duration CLEANUP_LIMIT = Duration.ofSeconds(10);

    /** How long a guest that has just arrived does not compete with the start of another runner. */
    private static final Duration SETTLING = Duration.ofSeconds(2);

    private static final int POLL_MILLIS = 50;

    private final Cluster cluster;
    private final Reconciler reconciler;
    private final ContentReceiver content;
    private final MigrationEndpoint endpoint;
    private final VmStore vms;

    Arrivals(
            Cluster cluster,
            Reconciler reconciler,
            ContentReceiver content,
            MigrationEndpoint endpoint) {
        this.cluster = cluster;
        this.reconciler = reconciler;
        this.content = content;
        this.endpoint = endpoint;
        vms = cluster.local().store();
    }

    @Override
    public Destination check(Offer offer) throws IOException, InterruptedException {
        awaitNoCopy(offer.vm());
        requireFree(offer.vm(), offer.name(), offer.volumes(), offer.persistentDisk());
        for (String volume : offer.sharedVolumes()) {
            if (cluster.local().volumes().find(volume) == null) {
                throw conflict("the shared volume '%s' does not exist there; create it.", volume);
            }
        }
        for (String path : offer.sharedPaths()) {
            if (!Files.exists(Path.of(path))) {
                throw conflict("the shared path %s does not exist there; mount it.", path);
            }
        }
        if (offer.runner() instanceof RunnerDescription runner) {
            Scheduler.requireRoom(
                    Demand.of(offer.spec()),
                    cluster.peers().service(cluster.self(), VmOwner.class).report().load(),
                    cluster.store().current().settings());
            endpoint.expect();
            endpoint.check(runner, offer.options());
        }
        new VmNetworking(cluster).checkTarget(offer.spec());
        content.requireRoom(offer.contents(), offer.otherBytes());
        return new Destination(
                vms.path(offer.vm()),
                offer.persistentDisk() instanceof String name ? persistentFile(name) : null);
    }

    private void awaitNoCopy(String vm) throws IOException, InterruptedException {
        long end = System.nanoTime() + cluster.scaled(CLEANUP_LIMIT).toNanos();
        while (!reconciler.follow(vm) && end - System.nanoTime() > 0) {
            Thread.sleep(POLL_MILLIS);
        }
        if (vms.folder(vm) instanceof StoredVm copy) {
            throw conflict(
                    "that node still has a copy of the VM in %s; try again later.", copy.folder());
        }
    }

    private void requireFree(
            String vm, String name, Collection<String> volumes, @Nullable String disk)
            throws IOException {
        VmStore.checkName(name);
        if (vms.isTakenByAnother(name, vm) || cluster.local().runningNames().contains(name)) {
            throw conflict("that node has another VM '%s'; rename one of them.", name);
        }
        for (String volume : volumes) {
            if (cluster.local().volumes().find(volume) != null) {
                throw conflict(
                        "that node has a volume '%1$s' of its own; rename one with 'queztl volume rename', or add '--shared %1$s' if both are the same storage.",
                        volume);
            }
        }
        if (disk != null && Files.exists(persistentFile(disk))) {
            throw conflict(
                    "that node has a persistent disk of its own in %s; delete it.",
                    persistentFile(disk));
        }
    }

    private Path persistentFile(String name) {
        return RootDisk.persistentFile(name, cluster.home());
    }

    private static CommandException conflict(String format, Object what) {
        return new CommandException(ErrorCode.CONFLICT, format.formatted(what));
    }

    @Override
    public void create(Migration migration, Arrival arrival)
            throws IOException, InterruptedException {
        if (!arrival.contents().keySet().stream().allMatch(FolderFiles::isCopied)) {
            throw CommandException.usage("the VM's folder has a file with an invalid name.");
        }
        new VmNetworking(cluster).checkTarget(arrival.spec());
        reconciler.asTarget(migration, () -> createFolder(migration, arrival));
        Failpoints.reach(cluster.home(), "daemon-target-created");
    }

    private StoredVm createFolder(Migration migration, Arrival arrival) throws IOException {
        requireFree(
                migration.vm(),
                arrival.name(),
                arrival.volumes().keySet(),
                arrival.persistentDisk());
        VmMetadata old = arrival.metadata();
        StoredVm vm =
                vms.create(
                        migration.vm(),
                        new VmMetadata(
                                old.created(),
                                vms.path(migration.vm()),
                                old.restart(),
                                old.wanted(),
                                old.labels(),
                                old.health()),
                        VmSpecJson.write(arrival.spec().named(null), cluster.home()),
                        draft -> {
                            draft.place(
                                    new Place(
                                            migration.epoch(),
                                            Place.State.ARRIVING,
                                            migration.id()));
                            new Belongings(
                                            migration.id(),
                                            List.copyOf(arrival.volumes().keySet()),
                                            arrival.persistentDisk())
                                    .write(draft);
                            content.place(arrival.contents(), draft.folder());
                        });
        VolumeStore volumes = VolumeStore.of(cluster.home());
        List<String> disks = DiskVolumes.localNames(arrival.spec(), cluster.home());
        Map<String, Instant> created =
                Objects.requireNonNullElse(arrival.volumesCreated(), Map.of());
        arrival.volumes()
                .forEach((name, labels) ->
                        volumes.createEmpty(
                                name,
                                created.getOrDefault(name, Instant.now()),
                                labels,
                                disks.contains(name)));
        if (arrival.persistentDisk() instanceof String name) {
            DurableFiles.createFolders(Objects.requireNonNull(persistentFile(name).getParent()));
        }
        return vms.adopt(vm, arrival.name());
    }

    private StoredVm arriving(Migration migration) {
        StoredVm vm = vms.folder(migration.vm());
        if (vm == null || !migration.hasSet(vm.place(), Place.State.ARRIVING)) {
            throw new CommandException(ErrorCode.CONFLICT, "the migration has been aborted.");
        }
        return vm;
    }

    private Belongings belongings(Migration migration) throws IOException {
        Belongings belongings = Belongings.read(arriving(migration), migration.id());
        if (belongings == null) {
            throw new IOException(Belongings.FILE + " is damaged");
        }
        return belongings;
    }

    @Override
    public VmStream files(Migration migration) throws IOException {
        Path folder = arriving(migration).folder();
        return new Download(
                TreeReceiver.ofFiles(folder, FolderFiles::isCopied), () -> {}, () -> {});
    }

    @Override
    public VmStream volume(Migration migration, String name) throws IOException {
        if (!belongings(migration).volumes().contains(name)) {
            throw CommandException.usage(
                    "volume '%s' is not part of the migration.".formatted(name));
        }
        Path folder = VolumePaths.folder(cluster.home(), name);
        LockFile use = VolumeStore.use(folder);
        return new Download(
                TreeReceiver.ofTree(folder), () -> {}, use == null ? () -> {} : use::close);
    }

    @Override
    public void accept(Migration migration) throws IOException, InterruptedException {
        reconciler.asTarget(
                migration,
                () -> {
                    StoredVm vm = arriving(migration);
                    Belongings belongings = belongings(migration);
                    belongings.volumes().forEach(cluster.local().volumes()::get);
                    if (belongings.persistentDisk() instanceof String name) {
                        DurableFiles.publish(
                                vm.folder().resolve(FolderFiles.PERSISTENT_DISK),
                                persistentFile(name));
                    }
                    vms.arrive(vm, migration.id());
                    return vm;
                });
        Failpoints.reach(cluster.home(), "daemon-target-accepted");
    }

    @Override
    public int receive(Migration migration, MigrationTicket ticket, Map<String, String> paths)
            throws IOException, InterruptedException {
        return reconciler.asTarget(
                migration,
                () -> {
                    StoredVm vm = arriving(migration);
                    Belongings belongings = belongings(migration);
                    String disk = belongings.persistentDisk();
                    for (String text : paths.values()) {
                        Path path = Path.of(text).normalize();
                        if (path.startsWith(vm.folder().resolve(FolderFiles.ATTACHED))) {
                            DurableFiles.createFolders(vm.folder().resolve(FolderFiles.ATTACHED));
                        } else if (disk == null || !path.equals(persistentFile(disk))) {
                            throw CommandException.usage(
                                    "%s does not belong to the VM.".formatted(path));
                        }
                    }
                    return endpoint.receive(
                            vm.id(),
                            new ReceiveRequest(
                                    migration.id(),
                                    ticket,
                                    ports(cluster),
                                    paths,
                                    belongings.volumes().stream()
                                            .filter(name ->
                                                    cluster.local().volumes().get(name).disk()
                                                            == null)
                                            .toList()));
                });
    }

    /** Returns where this node's runners listen for migrations and relayed connections. */
    static ListenRange ports(Cluster cluster) {
        NodeAddress address = cluster.store().current().member(cluster.self()).address();
        return new ListenRange(
                address.host(), address.firstMigrationPort(), address.lastMigrationPort());
    }

    @Override
    public void conclude(Migration migration) throws IOException, InterruptedException {
        reconciler.concludeAsTarget(migration);
        reconciler.follow(migration.vm());
        if (vms.folder(migration.vm()) instanceof StoredVm vm && vm.running()) {
            Thread.startVirtualThread(this::expectAnother);
        }
    }

    /** A drain and a rebalancing bring several VMs. */
    private void expectAnother() {
        try {
            Thread.sleep(cluster.scaled(SETTLING));
            endpoint.expect();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
