package io.queztl.cluster.storage;

import io.queztl.api.VmDefinition;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.SharedRoot;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.process.Failpoints;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.VolumeChange;
import io.queztl.cluster.state.Volumes;
import io.queztl.guests.debian.DebianImage;
import io.queztl.guests.distro.Distro;
import io.queztl.guests.distro.DistroImage;
import io.queztl.guests.oci.ImageMetadata;
import io.queztl.guests.oci.ImageStore;
import io.queztl.guests.oci.RbdMetadata;
import io.queztl.guests.oci.RootDisk;
import io.queztl.images.disk.DiskImage;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.ImageOptions;
import io.queztl.images.disk.Images;
import io.queztl.images.disk.RbdName;
import io.queztl.node.DevicePlan;
import io.queztl.store.snapshot.CloneSpec;
import io.queztl.store.snapshot.RestoredState;
import io.queztl.store.transfer.ContentStore;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmLock;
import io.queztl.vmm.config.DiskConfig;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Gives this node's new VMs their root disks on RBD. The disk of an image is imported once for each
 * content and pool, as a base; a root is a clone of the base's snapshot.
 */
public final class RootDisks {
    private static final String SNAPSHOT = "base";

    private final Cluster cluster;
    private final CephImages images;

    /** By the key of a base, so that VMs which start together import it once. */
    private final Map<String, ReentrantLock> imports = new ConcurrentHashMap<>();

    /** Registers and creates a VM. */
    @FunctionalInterface
    public interface Admission {
        /** Returns the VM's name. */
        String admit(VmDefinition vm) throws IOException, InterruptedException;
    }

    /**
     * @param metadata see {@link ImageMetadata}; empty for Debian
     */
    private record Source(String title, Path disk, Map<String, String> metadata) {}

    /** Creates the service of a member. */
    public RootDisks(Cluster cluster, CephImages images) {
        this.cluster = cluster;
        this.images = images;
    }

    /**
     * Admits a new VM, with a root disk on RBD if the cluster's setting asks for one. The clone is
     * complete before the VM has its record, which then makes it {@link Volumes.Stage#READY}.
     */
    public String admit(
            String id, VmDefinition requested, Consumer<String> progress, Admission admission)
            throws IOException, InterruptedException {
        if (requested.autoRemove()) {
            return admission.admit(requested);
        }
        ClusterState state = cluster.store().latest();
        VmDefinition vm = requested;
        if (SharedRoot.of(vm.spec()) instanceof DiskConfig root) {
            if (root.location().equals(state.volumes().ready(Volumes.Use.ROOT, id))) {
                return admission.admit(vm);
            }
            progress.accept(
                    "queztl: warning: %s is the root disk of another VM; this VM gets a new one."
                            .formatted(root.location()));
            vm = vm.withSpec(SharedRoot.with(vm.spec(), null));
        }
        RbdName pool = CephImages.pool(state);
        Consumer<String> steps = step -> progress.accept("queztl: " + step + " ...");
        Source source = pool == null ? null : source(vm.spec(), steps);
        if (pool == null || source == null) {
            return admission.admit(vm);
        }
        try (CephImages.Creation root = create(id, pool, source, steps)) {
            Failpoints.reach(cluster.home(), "storage-cloned");
            return admission.admit(vm.withSpec(SharedRoot.with(vm.spec(), root.name().toString())));
        }
    }

    /**
     * Moves the root disk of a stopped VM to a pool. The local disk counts until the description
     * names the complete image, and a repeated call completes an interrupted one.
     */
    public void move(StoredVm vm, String storage) throws InterruptedException {
        RbdName pool;
        try {
            pool = RbdName.parsePool(storage);
        } catch (IllegalArgumentException e) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "--storage takes rbd:POOL, not '%s'.".formatted(storage),
                    e);
        }
        refuseMove(vm.running(), vm, "it is running; stop it first");
        try (VmLock lock = VmLock.take(vm)) {
            VmDefinition definition = DevicePlan.requireChangeable(cluster.home(), vm);
            VmSpec spec = definition.spec();
            refuseMove(
                    !cluster.store().latest().vms().containsKey(vm.id()),
                    vm,
                    "it has no record in the cluster; 'queztl migrate' gives it one");
            if (SharedRoot.of(spec) instanceof DiskConfig root) {
                requireIn(pool, RbdName.parse(root.location()), vm);
            } else {
                refuseMove(
                        !CloneSpec.hasRootDisk(spec.guest())
                                || spec.guest().persistentDisk() != null,
                        vm,
                        "it has none of its own");
                refuseMove(
                        definition.placement().failsOver(),
                        vm,
                        "its checkpoints have the local one; add --ha=off, and switch that on again afterwards");
                RbdName root = copyRoot(vm, spec, pool);
                Failpoints.reach(cluster.home(), "storage-moved");
                RestoredState.of(vm.folder()).pinOverlays(spec);
                lock.writeDescription(
                        VmSpecJson.write(SharedRoot.with(spec, root.toString()), cluster.home()));
            }
            RootDisk.delete(vm.folder());
        } catch (IOException e) {
            throw images.failed("move the root disk of VM '%s'".formatted(vm.title()), e);
        }
    }

    private static void refuseMove(boolean refused, StoredVm vm, String reason) {
        if (refused) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "cannot move the root disk of VM '%s': %s.".formatted(vm.title(), reason));
        }
    }

    private static void requireIn(RbdName pool, RbdName root, StoredVm vm) {
        refuseMove(
                !pool.withImage(root.image()).path().equals(root.path()),
                vm,
                "it has the image rbd:%s already".formatted(root.path()));
    }

    private RbdName copyRoot(StoredVm vm, VmSpec spec, RbdName pool)
            throws IOException, InterruptedException {
        Volumes known = cluster.store().current().volumes();
        if (known.ready(Volumes.Use.ROOT, vm.id()) instanceof String location) {
            // An interrupted move has left it, and the VM may have run since.
            RbdName root = RbdName.parse(location);
            requireIn(pool, root, vm);
            refuseMove(
                    !root.image().startsWith(movedPrefix(vm)),
                    vm,
                    "the cluster knows %s as its root disk, but its description does not"
                            .formatted(root));
            if (images.ceph().exists(root)) {
                images.ceph().remove(root, true, _ -> {});
            }
            fill(root, vm, spec);
            return root;
        }
        try (CephImages.Creation root =
                images.begin(
                        pool.withImage(movedPrefix(vm) + CephImages.unique()),
                        Volumes.Use.ROOT,
                        vm.id(),
                        null)) {
            fill(root.name(), vm, spec);
            cluster.store().commit(new VolumeChange.PublishBase(root.name().toString()));
            return root.name();
        }
    }

    private static String movedPrefix(StoredVm vm) {
        return "queztl-root-" + vm.id().substring(0, 12) + "-";
    }

    private void fill(RbdName root, StoredVm vm, VmSpec spec) throws IOException {
        Source unused = RootDisk.hasDisk(vm.folder()) ? null : source(spec, _ -> {});
        try (DiskImage disk =
                unused == null
                        ? Images.open(
                                RootDisk.existing(vm.folder()).location(),
                                ImageFormat.QCOW2,
                                new ImageOptions(true, true))
                        : RootDisk.open(unused.disk())) {
            images.fill(root, disk, _ -> {});
        }
        Map<String, String> metadata =
                unused == null ? ImageMetadata.ofVm(vm.folder()) : unused.metadata();
        if (!metadata.isEmpty()) {
            RbdMetadata.write(images.ceph(), root, metadata);
        }
    }

    /** Returns what a VM's root disk starts as; null if the VM has none of its own. */
    private @Nullable Source source(VmSpec spec, Consumer<String> steps) throws IOException {
        CacheFolder cache = CacheFolder.of(cluster.home());
        if (spec.guest() instanceof Guest.Image guest && guest.persist() == null) {
            ImageStore store = new ImageStore(cache, cluster.home(), steps);
            ImageStore.Image image = store.obtain(guest);
            return new Source(guest.image(), store.plainDisk(image), ImageMetadata.of(image));
        }
        if (spec.guest() instanceof Guest.Debian guest && guest.persist() == null) {
            DebianImage debian = DebianImage.obtain(cache, steps);
            return new Source("Debian", debian.disk(), Map.of());
        }
        if (spec.guest() instanceof Guest.Distro guest && guest.persist() == null) {
            DistroImage image = new DistroImage(Distro.named(guest.name()), cluster.home());
            return new Source(guest.name(), image.obtain(guest.pull(), steps), Map.of());
        }
        return null;
    }

    private CephImages.Creation create(
            String id, RbdName pool, Source source, Consumer<String> steps)
            throws InterruptedException {
        try {
            RbdName base = base(pool, source, steps);
            CephImages.Creation root =
                    images.begin(
                            pool.withImage("queztl-root-" + id),
                            Volumes.Use.ROOT,
                            id,
                            base.toString());
            try {
                images.ceph().clone(base.withSnapshot(SNAPSHOT), root.name());
                if (!source.metadata().isEmpty()) {
                    RbdMetadata.write(images.ceph(), root.name(), source.metadata());
                }
                return root;
            } catch (IOException | RuntimeException e) {
                root.close();
                throw e;
            }
        } catch (IOException e) {
            throw images.failed("create the VM's root disk", e);
        }
    }

    /** Returns the base with a source's content, which is imported if the pool has none. */
    private RbdName base(RbdName pool, Source source, Consumer<String> steps)
            throws IOException, InterruptedException {
        String key = pool + " " + ContentStore.of(cluster.home()).identify(source.disk()).digest();
        ReentrantLock lock = imports.computeIfAbsent(key, _ -> new ReentrantLock());
        lock.lockInterruptibly();
        try {
            String known = cluster.store().latest().volumes().ready(Volumes.Use.BASE, key);
            if (known != null) {
                if (images.ceph().exists(RbdName.parse(known).withSnapshot(SNAPSHOT))) {
                    return RbdName.parse(known);
                }
                // Somebody has deleted it with Ceph's tools.
                cluster.store().commit(new VolumeChange.RetireBase(known, cluster.self()));
            }
            return importBase(pool, key, source, steps);
        } finally {
            lock.unlock();
        }
    }

    /** Returns the base that was published first, which may be that of another node. */
    private RbdName importBase(RbdName pool, String key, Source source, Consumer<String> steps)
            throws IOException, InterruptedException {
        try (CephImages.Creation base =
                images.begin(
                        pool.withImage("queztl-base-" + CephImages.unique()),
                        Volumes.Use.BASE,
                        key,
                        null)) {
            String step = "copying %s to rbd:%s".formatted(source.title(), pool.path());
            steps.accept(step);
            long[] shown = {System.nanoTime()};
            base.fill(
                    source.disk(),
                    _ -> {
                        if (System.nanoTime() - shown[0] > TimeUnit.SECONDS.toNanos(10)) {
                            shown[0] = System.nanoTime();
                            steps.accept("still " + step);
                        }
                    });
            images.ceph().snapshot(base.name().withSnapshot(SNAPSHOT));
            ClusterState state =
                    cluster.store().commit(new VolumeChange.PublishBase(base.name().toString()));
            return state.volumes().ready(Volumes.Use.BASE, key) instanceof String first
                    ? RbdName.parse(first)
                    : base.name();
        }
    }
}
