package io.queztl.node;

import io.queztl.api.resource.VolumeInfo;
import io.queztl.api.resource.VolumeService;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The volumes of a command on a cluster member. Only new disk volumes, and changes of those on RBD,
 * need the daemon.
 */
final class MemberVolumes implements VolumeService {
    private final VolumeService local;
    private final VolumeService daemon;

    MemberVolumes(VolumeService local, VolumeService daemon) {
        this.local = local;
        this.daemon = daemon;
    }

    private VolumeService owner(String name) {
        return local.find(name) instanceof VolumeInfo volume && volume.shared() ? daemon : local;
    }

    @Override
    public VolumeInfo create(String name, Map<String, String> labels) {
        return local.create(name, labels);
    }

    @Override
    public VolumeInfo createOnFolder(String name, Map<String, String> labels, Path folder) {
        return local.createOnFolder(name, labels, folder);
    }

    @Override
    public VolumeInfo createDisk(String name, Map<String, String> labels, long bytes) {
        return daemon.createDisk(name, labels, bytes);
    }

    @Override
    public VolumeInfo resize(String name, long bytes) {
        return owner(name).resize(name, bytes);
    }

    @Override
    public List<VolumeInfo> list() {
        return local.list();
    }

    @Override
    public @Nullable VolumeInfo find(String name) {
        return local.find(name);
    }

    @Override
    public VolumeInfo get(String name) {
        return local.get(name);
    }

    @Override
    public List<String> users(String name) {
        return owner(name).users(name);
    }

    @Override
    public List<VolumeInfo> unused() {
        return (local.list().stream().anyMatch(VolumeInfo::shared) ? daemon : local).unused();
    }

    @Override
    public void remove(String name) {
        owner(name).remove(name);
    }
}
