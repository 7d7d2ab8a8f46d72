package io.queztl.node;

import io.queztl.api.cluster.MigrationProgress;
import io.queztl.api.resource.VolumeInfo;
import io.queztl.api.resource.VolumeService;
import io.queztl.api.spec.DiskVolumes;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.api.spec.VolumePaths;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.Home;
import io.queztl.images.disk.ImageFormat;
import io.queztl.store.cluster.MemberFile;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmLock;
import io.queztl.store.vm.VmStore;
import io.queztl.store.volume.VolumeStore;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.ShareConfig;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The volumes of this host. A persistent VM uses those that its description names; every running VM
 * also holds a shared lock on each of its volumes.
 */
final class LocalVolumes implements VolumeService {
    private static final String RUNNING = "a running VM";

    private final VolumeStore volumes;
    private final VmStore vms;
    private final Home home;

    LocalVolumes(Home home) {
        this.home = home;
        volumes = VolumeStore.of(home);
        vms = VmStore.of(home);
    }

    @Override
    public VolumeInfo create(String name, Map<String, String> labels) {
        return volumes.create(name, labels);
    }

    @Override
    public VolumeInfo createOnFolder(String name, Map<String, String> labels, Path folder) {
        return volumes.createOnFolder(name, labels, folder);
    }

    @Override
    public VolumeInfo createDisk(String name, Map<String, String> labels, long bytes) {
        return volumes.createDisk(name, labels, bytes);
    }

    @Override
    public VolumeInfo resize(String name, long bytes) {
        VolumeInfo volume = volumes.get(name);
        if (volume.shared()) {
            throw ofCluster(name);
        }
        volume.requireDisk().checkGrowth(name, bytes);
        if (volumes.isLocked(volume)) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "cannot resize volume '%s' while a running VM uses it; stop that VM first."
                            .formatted(name));
        }
        return volumes.resize(name, bytes);
    }

    @Override
    public List<VolumeInfo> list() {
        return volumes.list();
    }

    @Override
    public @Nullable VolumeInfo find(String name) {
        return volumes.find(name);
    }

    @Override
    public VolumeInfo get(String name) {
        return volumes.get(name);
    }

    @Override
    public List<String> users(String name) {
        VolumeInfo volume = volumes.find(name);
        List<String> names = persistentUsers(name);
        return names.isEmpty() && volume != null && volumes.isLocked(volume)
                ? List.of(RUNNING)
                : names;
    }

    @Override
    public List<VolumeInfo> unused() {
        if (UnreadableVms.exist(vms, home, "volume")) {
            return List.of();
        }
        return list().stream()
                .filter(volume ->
                        volume.damage() == null
                                && !volume.shared()
                                && users(volume.name()).isEmpty())
                .toList();
    }

    @Override
    public void remove(String name) {
        VolumeInfo volume = volumes.get(name);
        if (volume.shared() && MemberFile.exists(home)) {
            throw ofCluster(name);
        }
        List<String> users = persistentUsers(name);
        if (!users.isEmpty()) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "volume '%s' is in use by %s; delete the VM first."
                            .formatted(name, String.join(", ", users)));
        }
        volumes.remove(volume);
    }

    @Override
    public List<VolumeInfo> elsewhere() {
        return List.of();
    }

    @Override
    public @Nullable VolumeInfo locate(String name) {
        return find(name);
    }

    @Override
    public VolumeInfo move(
            String name, @Nullable String node, Consumer<MigrationProgress> progress) {
        throw MemberFile.notAMember();
    }

    @Override
    public VolumeInfo rename(String name, String newName) {
        VolumeInfo volume = volumes.get(name);
        VolumeStore.checkName(newName);
        if (volume.shared()) {
            throw cannotRename(name, "it is on RBD, where its name is part of its image's");
        }
        if (volumes.find(newName) != null) {
            throw cannotRename(name, "volume '%s' exists; choose another name".formatted(newName));
        }
        List<VmLock> locks = new ArrayList<>();
        try (VolumeStore.Held held = volumes.hold(volume)) {
            List<String> descriptions = new ArrayList<>();
            for (StoredVm vm : vms.unsorted()) {
                if (!uses(vm, name)) {
                    continue;
                }
                if (Files.exists(vm.folder().resolve(StoredVm.CONTAINER))) {
                    throw cannotRename(
                            name,
                            "the Docker container '%s' uses it; remove that first"
                                    .formatted(vm.title()));
                }
                locks.add(VmLock.take(vm));
                descriptions.add(
                        VmSpecJson.write(
                                renamed(VmSpecJson.read(vm.description(), home), name, newName),
                                home));
            }
            held.rename(newName);
            for (int i = 0; i < locks.size(); i++) {
                locks.get(i).writeDescription(descriptions.get(i));
            }
        } catch (IOException e) {
            throw DataFolder.refused(
                    VolumePaths.root(home), "cannot rename volume '%s'".formatted(name), e);
        } finally {
            locks.forEach(VmLock::close);
        }
        return volumes.get(newName);
    }

    private VmSpec renamed(VmSpec spec, String name, String newName) {
        List<DeviceConfig> devices = new ArrayList<>(spec.devices());
        devices.replaceAll(device -> {
            if (!name.equals(volumeOf(device))) {
                return device;
            }
            if (device instanceof ShareConfig share) {
                Path inside =
                        VolumePaths.folder(home, name)
                                .relativize(share.folder().toAbsolutePath().normalize());
                return share.at(VolumePaths.folder(home, newName).resolve(inside));
            }
            DiskConfig disk = (DiskConfig) device;
            return new DiskConfig(
                    VolumePaths.disk(home, newName).toString(),
                    disk.format(),
                    disk.readOnly(),
                    disk.serial(),
                    disk.writeThrough(),
                    disk.overlay(),
                    disk.snapshot(),
                    disk.cdrom());
        });
        return spec.toBuilder().devices(devices).build();
    }

    private static CommandException cannotRename(String name, String why) {
        return new CommandException(
                ErrorCode.CONFLICT, "cannot rename volume '%s': %s.".formatted(name, why));
    }

    private static CommandException ofCluster(String name) {
        return new CommandException(
                ErrorCode.CONFLICT,
                "volume '%s' is on RBD and belongs to a cluster; change it with 'queztl volume' on a member."
                        .formatted(name));
    }

    private List<String> persistentUsers(String volume) {
        return vms.unsorted().stream().filter(vm -> uses(vm, volume)).map(StoredVm::title).toList();
    }

    private boolean uses(StoredVm vm, String volume) {
        String text;
        try {
            text = Files.readString(vm.description(), StandardCharsets.ISO_8859_1);
        } catch (IOException e) {
            return false; // deleted meanwhile; or damaged, and then only a named volume is deleted
        }
        if (!text.contains(volume)) {
            return false;
        }
        try {
            return VmSpecJson.read(vm.description(), home).devices().stream()
                    .anyMatch(device -> volume.equals(volumeOf(device)));
        } catch (CommandException e) {
            // A description that is truncated, or of a newer version, still protects what it names.
            return text.contains("/" + volume + "/_data");
        }
    }

    private @Nullable String volumeOf(DeviceConfig device) {
        return switch (device) {
            case ShareConfig share -> VolumePaths.nameAround(share.folder());
            case DiskConfig disk
                    when DiskVolumes.name(disk, home) instanceof String name
                            && volumes.isMirrored(name) == (disk.format() == ImageFormat.RBD) ->
                    name;
            default -> null;
        };
    }
}
