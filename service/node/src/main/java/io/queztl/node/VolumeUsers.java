package io.queztl.node;

import io.queztl.api.spec.DiskVolumes;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.api.spec.VolumePaths;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.images.disk.ImageFormat;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmStore;
import io.queztl.store.volume.VolumeStore;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.ShareConfig;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Finds the persistent VMs whose descriptions name a volume. Each search reads all VMs once. */
record VolumeUsers(Home home, VmStore vms, VolumeStore volumes) {
    private static final Pattern PATH = Pattern.compile("/([^/]+)(?=/" + VolumePaths.DATA + ")");

    /** Returns the users of one volume. */
    List<StoredVm> of(String volume) {
        return vms.unsorted().stream().filter(vm -> namedBy(vm, volume).contains(volume)).toList();
    }

    /** Returns the names of the users of all volumes that have any. */
    Map<String, List<String>> ofAll() {
        Map<String, List<String>> users = new HashMap<>();
        for (StoredVm vm : vms.unsorted()) {
            for (String volume : namedBy(vm, "")) {
                users.computeIfAbsent(volume, _ -> new ArrayList<>()).add(vm.title());
            }
        }
        return users;
    }

    /** Returns a VM's volumes; none, without parsing it, if its description lacks a text. */
    private Set<String> namedBy(StoredVm vm, String required) {
        Set<String> names = new HashSet<>();
        String text;
        try {
            text = Files.readString(vm.description(), StandardCharsets.ISO_8859_1);
        } catch (IOException e) {
            return names; // deleted meanwhile; or damaged, and then only a named volume is deleted
        }
        if (!text.contains(required)) {
            return names;
        }
        try {
            for (DeviceConfig device : VmSpecJson.read(vm.description(), home).devices()) {
                if (volumeOf(device) instanceof String name) {
                    names.add(name);
                }
            }
        } catch (CommandException e) {
            // A description that is truncated, or of a newer version, still protects what it names.
            for (Matcher path = PATH.matcher(text); path.find(); ) {
                names.add(path.group(1));
            }
        }
        return names;
    }

    /** Returns the name of the volume that a device gives its guest; null if it has none. */
    @Nullable String volumeOf(DeviceConfig device) {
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
