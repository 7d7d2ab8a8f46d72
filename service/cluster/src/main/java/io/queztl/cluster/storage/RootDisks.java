package io.queztl.cluster.storage;

import io.queztl.api.VmDefinition;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.SharedRoot;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.process.Checkpoints;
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
import io.queztl.images.disk.RbdName;
import io.queztl.store.transfer.ContentStore;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.DisplayConfig;
import io.queztl.vmm.config.ShareConfig;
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
            Checkpoints.reach(cluster.home(), "storage-cloned");
            return admission.admit(vm.withSpec(SharedRoot.with(vm.spec(), root.name().toString())));
        }
    }

    /** Returns what a VM's root disk starts as; null if the VM has none of its own. */
    private @Nullable Source source(VmSpec spec, Consumer<String> steps) throws IOException {
        CacheFolder cache = CacheFolder.of(cluster.home());
        if (spec.guest() instanceof Guest.Image guest && guest.persist() == null) {
            ImageStore store = new ImageStore(cache, cluster.home(), steps);
            ImageStore.Image image = store.obtain(guest);
            return new Source(guest.image(), store.rawDisk(image), ImageMetadata.of(image));
        }
        if (spec.guest() instanceof Guest.Debian guest && guest.persist() == null) {
            DebianImage debian =
                    !spec.devices(DisplayConfig.class).isEmpty()
                            ? DebianImage.obtainForScreen(cache, steps)
                            : spec.devices(ShareConfig.class).isEmpty()
                                    ? DebianImage.obtain(cache, steps)
                                    : DebianImage.obtainForShares(cache, steps);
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
