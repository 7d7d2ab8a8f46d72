package io.queztl.cluster.storage;

import io.queztl.api.resource.VolumeInfo;
import io.queztl.api.spec.DiskVolumes;
import io.queztl.api.spec.VolumePaths;
import io.queztl.base.CommandException;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.WorkFolder;
import io.queztl.base.json.Json;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.state.VolumeChange;
import io.queztl.cluster.state.Volumes;
import io.queztl.images.disk.DiskImage;
import io.queztl.images.disk.RbdName;
import io.queztl.store.volume.EmptyDisk;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;

/** Creates and enlarges disk volumes on RBD. */
public final class RbdVolumes {
    /** Every member holds the labels in memory. */
    private static final int MAX_LABEL_CHARS = 1 << 16;

    private final Cluster cluster;
    private final CephImages images;

    /** Creates the service of a member. */
    public RbdVolumes(Cluster cluster, CephImages images) {
        this.cluster = cluster;
        this.images = images;
    }

    /** Creates a volume. If another of that name is completed first, that one counts. */
    public void create(RbdName pool, String name, Map<String, String> labels, long bytes)
            throws InterruptedException {
        if (Json.write(labels).length() > MAX_LABEL_CHARS) {
            throw CommandException.usage(
                    "the labels of volume '%s' exceed 64 KiB; shorten them.".formatted(name));
        }
        RbdName image = pool.withImage(DiskVolumes.imageName(name, CephImages.unique()));
        try (CephImages.Creation creation = images.begin(image, Volumes.Use.VOLUME, name, null)) {
            Path work = WorkFolder.make(CacheFolder.of(cluster.home()).folder("runs"), "run-");
            try {
                Path file = work.resolve(VolumePaths.DISK);
                EmptyDisk.write(file, bytes);
                creation.fill(file, _ -> {});
            } finally {
                FileTrees.deleteQuietly(work);
            }
            cluster.store()
                    .commit(
                            new VolumeChange.PublishVolume(
                                    new Volumes.Named(
                                            image.toString(),
                                            bytes,
                                            System.currentTimeMillis(),
                                            labels)));
        } catch (IOException e) {
            throw images.failed("create volume '%s'".formatted(name), e);
        }
    }

    /** Enlarges a volume that no running VM uses. */
    public void resize(String name, VolumeInfo.Disk disk, long bytes) throws InterruptedException {
        disk.checkGrowth(name, bytes);
        cluster.store().latest(); // without a quorum, nothing changes
        long size;
        try (DiskImage image = images.ceph().open(RbdName.parse(disk.location()), false)) {
            // The image may be larger than recorded, if an earlier resize was interrupted.
            if (image.size() < bytes) {
                image.resize(bytes);
            }
            size = image.size();
        } catch (IOException e) {
            throw images.failed("resize volume '%s'".formatted(name), e);
        }
        cluster.store().commit(new VolumeChange.ResizeVolume(name, disk.location(), size));
        new VolumeInfo.Disk(disk.location(), size).checkGrowth(name, bytes);
    }
}
