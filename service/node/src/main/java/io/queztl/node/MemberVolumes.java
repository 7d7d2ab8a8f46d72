package io.queztl.node;

import io.queztl.api.cluster.MigrationProgress;
import io.queztl.api.resource.VolumeInfo;
import io.queztl.api.resource.VolumeService;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The volumes of a command on a cluster member. Those that this node has, unless they are on RBD,
 * need no daemon.
 */
final class MemberVolumes implements VolumeService {
    private final VolumeService local;
    private final VolumeService daemon;

    MemberVolumes(VolumeService local, VolumeService daemon) {
        this.local = local;
        this.daemon = daemon;
    }

    private VolumeService owner(String name) {
        return local.find(name) instanceof VolumeInfo volume && !volume.shared() ? local : daemon;
    }

    @Override
    public VolumeInfo create(String name, Map<String, String> labels) {
        return owner(name).create(name, labels);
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
        return local.find(name) instanceof VolumeInfo volume ? volume : daemon.get(name);
    }

    @Override
    public List<String> users(String name) {
        return owner(name).users(name);
    }

    @Override
    public List<VolumeInfo> unused() {
        return ownerOfAll().unused();
    }

    private VolumeService ownerOfAll() {
        return local.list().stream().anyMatch(VolumeInfo::shared) ? daemon : local;
    }

    @Override
    public Map<String, List<String>> usersOfAll() {
        return ownerOfAll().usersOfAll();
    }

    @Override
    public void removeUnused(List<String> names, Consumer<String> removed) {
        ownerOfAll().removeUnused(names, removed);
    }

    @Override
    public void remove(String name) {
        owner(name).remove(name);
    }

    @Override
    public List<VolumeInfo> elsewhere() {
        return daemon.elsewhere();
    }

    @Override
    public @Nullable VolumeInfo locate(String name) {
        return local.find(name) instanceof VolumeInfo volume ? volume : daemon.locate(name);
    }

    @Override
    public VolumeInfo move(
            String name, @Nullable String node, Consumer<MigrationProgress> progress) {
        return daemon.move(name, node, progress);
    }

    @Override
    public VolumeInfo rename(String name, String newName) {
        return daemon.rename(name, newName);
    }
}
