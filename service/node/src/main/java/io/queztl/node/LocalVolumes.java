package io.queztl.node;

import io.queztl.api.cluster.MigrationProgress;
import io.queztl.api.resource.VolumeInfo;
import io.queztl.api.resource.VolumeService;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.api.spec.VolumePaths;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.Home;
import io.queztl.store.cluster.MemberFile;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmLock;
import io.queztl.store.vm.VmStore;
import io.queztl.store.volume.VolumeStore;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.ShareConfig;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The volumes of this host. A persistent VM uses those that its description names; every running VM
 * also holds a shared lock on each of its volumes.
 */
final class LocalVolumes implements VolumeService {
    private static final String RUNNING = "a running VM";

    /** How many volumes a prune holds at once; each takes a descriptor. */
    private static final int BATCH = 256;

    private final VolumeStore volumes;
    private final VmStore vms;
    private final VolumeUsers users;
    private final Home home;

    LocalVolumes(Home home) {
        this.home = home;
        volumes = VolumeStore.of(home);
        vms = VmStore.of(home);
        users = new VolumeUsers(home, vms, volumes);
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
        return orRunning(volumes.find(name), persistentUsers(name));
    }

    private List<String> orRunning(@Nullable VolumeInfo volume, List<String> persistent) {
        return persistent.isEmpty() && volume != null && volumes.isLocked(volume)
                ? List.of(RUNNING)
                : persistent;
    }

    @Override
    public Map<String, List<String>> usersOfAll() {
        return usersOf(list());
    }

    private Map<String, List<String>> usersOf(List<VolumeInfo> listed) {
        Map<String, List<String>> persistent = listed.isEmpty() ? Map.of() : users.ofAll();
        Map<String, List<String>> all = new HashMap<>();
        for (VolumeInfo each : listed) {
            all.put(each.name(), orRunning(each, persistent.getOrDefault(each.name(), List.of())));
        }
        return all;
    }

    @Override
    public List<VolumeInfo> unused() {
        if (UnreadableVms.exist(vms, home, "volume")) {
            return List.of();
        }
        List<VolumeInfo> listed = list();
        Map<String, List<String>> all = usersOf(listed);
        return listed.stream()
                .filter(volume ->
                        volume.damage() == null
                                && !volume.shared()
                                && List.of().equals(all.get(volume.name())))
                .toList();
    }

    @Override
    public void removeUnused(List<String> names, Consumer<String> removed) {
        for (int first = 0; first < names.size(); first += BATCH) {
            removeBatch(names.subList(first, Math.min(names.size(), first + BATCH)), removed);
        }
    }

    /** The VMs are read while the volumes are held, so none that is missed can have used them. */
    private void removeBatch(List<String> names, Consumer<String> removed) {
        Map<String, VolumeStore.Held> held = new LinkedHashMap<>();
        try {
            for (String name : names) {
                if (find(name) instanceof VolumeInfo volume
                        && !(volume.shared() && MemberFile.exists(home))) {
                    held.computeIfAbsent(name, _ -> tryHold(volume));
                }
            }
            if (UnreadableVms.exist(vms, home, "volume")) {
                return;
            }
            Set<String> used = users.ofAll().keySet();
            held.forEach((name, volume) -> {
                try (volume) {
                    if (!used.contains(name)) {
                        volume.remove();
                        removed.accept(name);
                    }
                }
            });
        } finally {
            held.values().forEach(VolumeStore.Held::close);
        }
    }

    private VolumeStore.@Nullable Held tryHold(VolumeInfo volume) {
        try {
            return volumes.hold(volume);
        } catch (CommandException e) {
            if (e.code() != ErrorCode.CONFLICT) {
                throw e;
            }
            return null;
        }
    }

    @Override
    public void remove(String name) {
        VolumeInfo volume = volumes.get(name);
        if (volume.shared() && MemberFile.exists(home)) {
            throw ofCluster(name);
        }
        try (VolumeStore.Held held = tryHold(volume)) {
            List<String> names = persistentUsers(name);
            if (!names.isEmpty()) {
                throw new CommandException(
                        ErrorCode.CONFLICT,
                        "volume '%s' is in use by %s; delete the VM first."
                                .formatted(name, String.join(", ", names)));
            }
            if (held == null) {
                throw VolumeStore.inUse(name);
            }
            held.remove();
        }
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
            for (StoredVm vm : users.of(name)) {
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
            if (!name.equals(users.volumeOf(device))) {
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
        return users.of(volume).stream().map(StoredVm::title).toList();
    }
}
