package io.queztl.cluster.storage;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.process.Failpoints;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.Setting;
import io.queztl.cluster.state.VolumeChange;
import io.queztl.cluster.state.Volumes;
import io.queztl.guests.oci.DiskCopy;
import io.queztl.guests.oci.RootDisk;
import io.queztl.images.disk.Ceph;
import io.queztl.images.disk.CephException;
import io.queztl.images.disk.DiskImage;
import io.queztl.images.disk.RbdName;
import io.queztl.linux.Reasons;
import io.queztl.store.vm.VmStore;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Creates the cluster's images on RBD. Only this daemon knows which of its images are still being
 * created, so only it gives up the others; after a crash, those are all. Thread-safe.
 */
public final class CephImages {
    private final Cluster cluster;
    private final Ceph ceph;
    private final Set<String> inFlight = ConcurrentHashMap.newKeySet();

    /** Loads nothing of Ceph yet. */
    public CephImages(Cluster cluster) {
        this.cluster = cluster;
        ceph = new Ceph(cluster.home().environment());
    }

    /**
     * An announced image. Unless it is ready when this is closed, the {@link ImageCollector}
     * deletes it.
     */
    final class Creation implements AutoCloseable {
        private final RbdName name;

        private Creation(RbdName name) {
            this.name = name;
        }

        RbdName name() {
            return name;
        }

        /** Creates the image with the content of the disk of an image or a distribution. */
        void fill(Path file, IntConsumer percent) throws IOException {
            try (DiskImage source = RootDisk.open(file)) {
                CephImages.this.fill(name, source, percent);
            }
        }

        @Override
        public void close() {
            inFlight.remove(name.toString());
        }
    }

    /** Returns the pool for new disks; null if they are local. */
    public static @Nullable RbdName pool(ClusterState state) {
        String value = state.settings().get(Setting.STORAGE);
        return value.equals(Setting.LOCAL) ? null : RbdName.parsePool(value);
    }

    /** Returns a part of an image's name that no other image has had. */
    static String unique() {
        return VmStore.newId().substring(0, 16);
    }

    Ceph ceph() {
        return ceph;
    }

    /** Creates an image with the content of a disk. */
    void fill(RbdName name, DiskImage source, IntConsumer percent) throws IOException {
        ceph.create(name, source.size());
        try (DiskImage target = ceph.open(name, false)) {
            Failpoints.reach(cluster.home(), "storage-filling");
            DiskCopy.copy(source, target, percent);
            target.flush();
        }
    }

    boolean isInFlight(String location) {
        return inFlight.contains(location);
    }

    /** Announces an image; see {@link Volumes.Image} for the parameters. */
    Creation begin(RbdName name, Volumes.Use use, String key, @Nullable String base)
            throws IOException, InterruptedException {
        // A wrong pool or key fails here, and leaves no entry that nobody could delete.
        if (ceph.exists(name)) {
            throw new IOException("rbd:%s exists already".formatted(name.path()));
        }
        Creation creation = new Creation(name);
        inFlight.add(name.toString());
        try {
            cluster.store()
                    .commit(
                            new VolumeChange.BeginImage(
                                    name.toString(), use, key, cluster.self(), base));
            return creation;
        } catch (InterruptedException | RuntimeException e) {
            creation.close();
            throw e;
        }
    }

    /** Returns the error for a failure of Ceph or of a file. */
    CommandException failed(String what, IOException e) {
        ErrorCode code =
                e instanceof CephException known && known.kind() == CephException.Kind.IN_USE
                        ? ErrorCode.CONFLICT
                        : ErrorCode.HOST_FAILURE;
        return new CommandException(
                code,
                "node '%s' cannot %s: %s.".formatted(cluster.self(), what, Reasons.withFile(e)),
                e);
    }
}
