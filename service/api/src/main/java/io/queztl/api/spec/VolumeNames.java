package io.queztl.api.spec;

import io.queztl.base.files.Home;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The member {@code volume} of a share or disk in a VM description. It names the volume, so that
 * the VM finds it after the data folder has moved.
 */
final class VolumeNames {
    private static final String VOLUME = "volume";
    private static final String FOLDER = "folder";
    private static final String LOCATION = "location";

    private VolumeNames() {}

    /** The JSON of a list of devices, with the name added to each that is a volume. */
    static @Nullable Object added(@Nullable Object devices, Home home) {
        return changed(devices, true, home);
    }

    /**
     * The JSON of a list of devices, with each volume's present folder in place of its name. A
     * description without names gets the volume of the same name if its own folder is gone.
     */
    static @Nullable Object resolved(@Nullable Object devices, Home home) {
        return changed(devices, false, home);
    }

    private static @Nullable Object changed(@Nullable Object devices, boolean add, Home home) {
        if (!(devices instanceof List<?> list)) {
            return devices;
        }
        List<@Nullable Object> all = new ArrayList<>();
        for (Object device : list) {
            if (device instanceof Map<?, ?> members && members.containsKey("tag")) {
                Map<Object, Object> share = new LinkedHashMap<>(members);
                if (add) {
                    addName(share, home);
                } else {
                    resolve(share, home);
                }
                all.add(share);
            } else if (device instanceof Map<?, ?> members && "disk".equals(members.get("kind"))) {
                all.add(changedDisk(members, add, home));
            } else {
                all.add(device);
            }
        }
        return all;
    }

    private static Map<Object, Object> changedDisk(Map<?, ?> members, boolean add, Home home) {
        Map<Object, Object> disk = new LinkedHashMap<>(members);
        if (add
                && disk.get(LOCATION) instanceof String location
                && DiskVolumes.localName(location, home) instanceof String name) {
            disk.put(VOLUME, name);
        } else if (!add && disk.get(VOLUME) instanceof String name && VolumePaths.isName(name)) {
            disk.remove(VOLUME);
            disk.put(LOCATION, VolumePaths.disk(home, name).toString());
        }
        return disk;
    }

    private static void addName(Map<Object, Object> share, Home home) {
        Path folder = folder(share);
        String name = folder == null ? null : VolumePaths.nameAround(folder);
        if (name != null && VolumePaths.folder(home, name).equals(folder)) {
            share.put(VOLUME, name);
        }
    }

    private static void resolve(Map<Object, Object> share, Home home) {
        if (share.get(VOLUME) instanceof String name && VolumePaths.isName(name)) {
            share.remove(VOLUME);
            share.put(FOLDER, VolumePaths.folder(home, name).toString());
            return;
        }
        Path folder = folder(share);
        String name = folder == null ? null : VolumePaths.nameAround(folder);
        if (folder != null && name != null && Files.notExists(folder)) {
            Path now = VolumePaths.folder(home, name);
            if (folder.endsWith(name + "/_data") && Files.isDirectory(now)) {
                share.put(FOLDER, now.toString());
            }
        }
    }

    private static @Nullable Path folder(Map<Object, Object> share) {
        try {
            return share.get(FOLDER) instanceof String text ? Path.of(text) : null;
        } catch (InvalidPathException e) {
            return null; // the reader of the description reports it
        }
    }
}
