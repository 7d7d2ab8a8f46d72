package io.queztl.store.vm;

import io.queztl.api.spec.SharedRoot;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.api.spec.VolumePaths;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.Home;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.Sha256;
import io.queztl.store.volume.VolumeStore;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Makes a copy that was set aside a stopped VM with a new id, so that it can exist beside the VM
 * that it came from. The folder moves last, so a call that was interrupted can be repeated.
 */
public final class AsideRestore {
    /** What ties a folder to the history of its old id. */
    private static final List<String> OF_THE_OLD_VM =
            List.of(StoredVm.PLACE, "lineage.json", ".checkpoint.json", "belongings.json");

    private final Home home;
    private final AsideStore.Copy copy;
    private final StoredVm vm;

    /** Prepares the restore of a copy, and changes nothing yet. */
    public AsideRestore(Home home, AsideStore.Copy copy) {
        this.home = home;
        this.copy = copy;
        String seed = copy.id() + " " + copy.origin();
        vm = new StoredVm(Sha256.hex(seed), null, copy.folder().resolve(AsideStore.VM));
    }

    /** Returns the names that the copy's volumes had. */
    public List<String> volumes() throws IOException {
        return copy.volumes().stream().map(folder -> String.valueOf(folder.getFileName())).toList();
    }

    /**
     * Restores the copy.
     *
     * @param renamed the new names of those of its volumes that cannot keep theirs
     * @throws CommandException if the copy is incomplete, or a name is taken
     */
    public StoredVm run(String name, Map<String, String> renamed) throws IOException {
        VmStore vms = VmStore.of(home);
        check(vms, name, renamed);
        Path target = vms.path(vm.id());
        String old = copy.origin() == null ? vm.id() : copy.origin().vm();
        DurableFiles.write(
                vm.description(),
                description(renamed).replace("/vms/" + old, "/vms/" + vm.id()) + "\n");
        VmMetadata metadata = vm.metadata().wanted(false);
        vm.metadata(metadata.folder().endsWith(old) ? metadata.in(target) : metadata);
        for (String file : OF_THE_OLD_VM) {
            DurableFiles.delete(vm.folder().resolve(file));
        }
        vm.newcomer(vms.removals().areNeeded());
        for (String volume : volumes()) {
            move(volume, renamed.getOrDefault(volume, volume));
        }
        vms.logs(); // creates the folder of VMs
        DurableFiles.move(vm.folder(), target);
        AsideStore.of(home).remove(copy);
        return vms.name(new StoredVm(vm.id(), null, target), name);
    }

    /** A description finds its volumes by their names. */
    private String description(Map<String, String> renamed) {
        Map<String, @Nullable Object> members =
                VmSpecJson.members(VmSpecJson.read(vm.description(), home), home);
        List<@Nullable Object> devices = new ArrayList<>();
        for (Object device : members.get("devices") instanceof List<?> list ? list : List.of()) {
            Map<Object, @Nullable Object> each = new LinkedHashMap<>((Map<?, ?>) device);
            each.computeIfPresent(
                    "volume", (_, name) -> renamed.getOrDefault(name.toString(), name.toString()));
            devices.add(each);
        }
        members.put("devices", devices);
        return VmSpecJson.text(members);
    }

    private void check(VmStore vms, String name, Map<String, String> renamed) throws IOException {
        VmStore.checkName(name);
        if (vms.hasFolderNamed(name)) {
            throw refused(
                    "there is a VM '%s' already; choose another name with --name".formatted(name));
        }
        if (vm.metadataDamage() instanceof String damage) {
            throw refused("%s; repair it in %s".formatted(damage, vm.folder()));
        }
        if (SharedRoot.of(VmSpecJson.read(vm.description(), home)) != null) {
            throw refused("its root disk is in Ceph, and is no part of the copy");
        }
        for (String volume : volumes()) {
            String next = renamed.getOrDefault(volume, volume);
            VolumeStore.checkName(next);
            if (VolumeStore.of(home).find(next) != null) {
                throw refused(
                        "there is a volume '%s' already; choose another name with --name"
                                .formatted(next));
            }
        }
    }

    private CommandException refused(String reason) {
        return new CommandException(
                ErrorCode.CONFLICT, "cannot restore the copy %s: %s.".formatted(copy.id(), reason));
    }

    private void move(String volume, String name) throws IOException {
        DurableFiles.move(
                copy.folder().resolve(AsideStore.VOLUMES).resolve(volume),
                DataFolder.createPrivate(VolumePaths.root(home)).resolve(name));
    }
}
