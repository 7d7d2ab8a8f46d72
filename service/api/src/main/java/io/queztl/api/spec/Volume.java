package io.queztl.api.spec;

import static io.queztl.base.CommandException.usage;

import io.queztl.base.CommandException;
import io.queztl.base.process.ByteText;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.ShareConfig;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * A host folder, host file or named volume at a path of the guest, as in {@code docker run -v}.
 *
 * @param folder the host's folder or file
 * @param path in the guest, absolute; {@link ByteText}
 * @param writable whether the guest may change it
 * @param copy whether an empty volume is filled with the guest's files at the path
 * @param subpath the part of the folder that the guest gets; null for all
 * @param disk the location of a disk volume, which takes the place of the folder; else null
 */
public record Volume(
        Path folder,
        String path,
        boolean writable,
        boolean copy,
        @Nullable String subpath,
        @Nullable String disk) {
    /** Options of Docker and Podman that are the default here, or have no meaning for a VM. */
    private static final Set<String> IGNORED =
            Set.of("", "z", "Z", "cached", "consistent", "delegated", "nocopy", "U");

    private static final String SUBPATH = "subpath=";

    /** A prefix that users' tags are unlikely to have. */
    private static final String TAG = "queztl-volume-";

    /** Creates one that is not a disk volume. */
    public Volume(
            Path folder, String path, boolean writable, boolean copy, @Nullable String subpath) {
        this(folder, path, writable, copy, subpath, null);
    }

    /**
     * Returns a copy that is a disk volume.
     *
     * @throws CommandException if it has a subpath
     */
    public Volume onDisk(String location) {
        if (subpath != null) {
            throw usage(
                    "--volume: cannot mount a subpath of the disk volume at %s; mount the whole volume."
                            .formatted(path));
        }
        return new Volume(folder, path, writable, copy, null, location);
    }

    /**
     * Returns a copy that mounts only a folder or file beneath, as Docker's {@code volume-subpath}.
     */
    public Volume beneath(String newSubpath) {
        return new Volume(
                folder, path, writable, copy, newSubpath.isEmpty() ? null : newSubpath, disk);
    }

    /** A folder or file of the host at a path of the guest. */
    public static Volume of(Path folder, String path, boolean writable) {
        if (!path.startsWith("/")) {
            throw usage(
                    "cannot mount %s at '%s': the path must start with /.".formatted(folder, path));
        }
        checkMountPoint(path);
        return new Volume(folder, path, writable, true, null);
    }

    private static void checkMountPoint(String path) {
        if (Path.of("/", path.replaceAll("[^/.]", "x")).normalize().getNameCount() == 0) {
            throw usage("--volume: cannot mount over the guest's root; name a path below it.");
        }
        Path plain = Path.of(path.replaceAll("[^!-~]", "?")).normalize();
        if (plain.startsWith("/proc") || Set.of("/sys", "/dev").contains(plain.toString())) {
            throw usage(
                    "--volume: cannot mount at %s, where the guest's kernel has its own files; choose another path."
                            .formatted(path));
        }
    }

    /**
     * Checks that no two volumes have the same path in the guest, or the same disk.
     *
     * @throws CommandException if two have
     */
    public static void checkDistinct(List<Volume> volumes) {
        Set<String> paths = new HashSet<>();
        Set<String> disks = new HashSet<>();
        for (Volume volume : volumes) {
            if (volume.disk != null && !disks.add(volume.disk)) {
                throw usage(
                        "--volume: the disk volume at %s is given twice; mount it once."
                                .formatted(volume.path));
            }
            if (!paths.add(volume.path.replaceAll("/+", "/").replaceAll("(.)/$", "$1"))) {
                throw usage(
                        "--volume: two volumes have the path %s; choose another path for one."
                                .formatted(volume.path));
            }
        }
    }

    /**
     * Reads {@code FOLDER:/PATH[:OPTION,...]}, where FOLDER may be a file, or the name of a volume.
     * The options are {@code ro}, {@code rw}, {@code nocopy} and {@code subpath=PATH}.
     *
     * @param sources resolves FOLDER to a path of the host
     * @throws CommandException if the syntax is wrong
     */
    public static Volume parse(String text, Function<String, Path> sources) {
        int colon = text.lastIndexOf(":/");
        if (colon < 1) {
            throw usage(
                    "--volume takes FOLDER:/PATH[:ro] or VOLUME:/PATH[:ro], not '%s'; 'queztl volume create' creates a volume."
                            .formatted(text));
        }
        String path = text.substring(colon + 1);
        boolean writable = true;
        boolean copy = true;
        String subpath = "";
        int options = path.indexOf(':');
        if (options >= 0) {
            for (String option : path.substring(options + 1).split(",", -1)) {
                if (option.startsWith(SUBPATH)) {
                    subpath = option.substring(SUBPATH.length());
                } else if (!option.equals("ro")
                        && !option.equals("rw")
                        && !IGNORED.contains(option)) {
                    throw usage(
                            "--volume: '%s' has the unknown option '%s'; expected 'ro' or 'rw'."
                                    .formatted(text, option));
                }
                writable &= !option.equals("ro");
                copy &= !option.equals("nocopy");
            }
            path = path.substring(0, options);
        }
        checkMountPoint(path);
        return new Volume(sources.apply(text.substring(0, colon)), path, writable, copy, null)
                .beneath(subpath);
    }

    /**
     * Translates {@code --mount type=bind,source=FOLDER,target=/PATH[,readonly]} into the syntax of
     * {@link #parse}; {@code type=volume} takes a named volume.
     *
     * @throws CommandException if the syntax is wrong, or the volume does not exist
     */
    public static String ofMount(String text, Predicate<String> volumeExists) {
        Map<String, String> values = new HashMap<>();
        for (String part : text.split(",", -1)) {
            String[] words = part.split("=", 2);
            String name =
                    switch (words[0]) {
                        case "src" -> "source";
                        case "dst", "destination" -> "target";
                        case "ro" -> "readonly";
                        default -> words[0];
                    };
            values.put(name, words.length > 1 ? words[1] : "true");
        }
        String type = values.getOrDefault("type", "volume");
        String source = values.get("source");
        String target = values.get("target");
        if (type.equals("tmpfs") && target != null) {
            throw usage(
                    "--mount: type=tmpfs is not supported; use '--tmpfs %s'.".formatted(target));
        }
        if (!type.matches("bind|volume")
                || source == null
                || target == null
                || !target.startsWith("/")) {
            throw usage(
                    "--mount takes type=bind,source=FOLDER,target=/PATH[,readonly], or type=volume with a volume's name, not '%s'."
                            .formatted(text));
        }
        if (type.equals("volume") && !volumeExists.test(source)) {
            throw usage(
                    "--mount: volume '%s' does not exist; create it with 'queztl volume create', or name a folder with type=bind,source=FOLDER."
                            .formatted(source));
        }
        boolean readOnly = !values.getOrDefault("readonly", "false").matches("false|0");
        List<String> options = new ArrayList<>();
        if (readOnly) {
            options.add("ro");
        }
        if (!values.getOrDefault("volume-nocopy", "false").matches("false|0")) {
            options.add("nocopy");
        }
        if (values.containsKey("volume-subpath")) {
            options.add(SUBPATH + values.get("volume-subpath"));
        }
        return source + ":" + target + (options.isEmpty() ? "" : ":" + String.join(",", options));
    }

    /** Returns the devices of volumes that are all folders or files, in order. */
    public static List<ShareConfig> shares(List<Volume> volumes) {
        List<ShareConfig> shares = new ArrayList<>();
        for (Volume volume : volumes) {
            if (volume.disk != null) {
                throw usage(
                        "--volume: the disk volume at %s serves one VM at a time; use a folder volume here."
                                .formatted(volume.path));
            }
            shares.add(volume.share(shares.size()));
        }
        return shares;
    }

    /** Returns the volumes' devices, in order. */
    public static List<DeviceConfig> devices(List<Volume> volumes) {
        List<DeviceConfig> devices = new ArrayList<>();
        for (Volume volume : volumes) {
            devices.add(volume.device(devices.size()));
        }
        return devices;
    }

    /** Returns the device of this volume, whose tag or serial number ends with the index. */
    public DeviceConfig device(int index) {
        return disk == null ? share(index) : DiskVolumes.device(this, disk, index);
    }

    private ShareConfig share(int index) {
        return new ShareConfig(
                folder,
                TAG + index,
                writable,
                0,
                0,
                subpath,
                copy ? null : ShareConfig.Fill.NEVER,
                null);
    }

    /** Returns the volumes' guest paths by the tags and serial numbers of {@link #devices}. */
    public static Map<String, String> paths(List<Volume> volumes) {
        Map<String, String> paths = new HashMap<>();
        List<DeviceConfig> devices = devices(volumes);
        for (int i = 0; i < devices.size(); i++) {
            paths.put(
                    devices.get(i) instanceof DiskConfig disk ? disk.serial() : TAG + i,
                    volumes.get(i).path);
        }
        return paths;
    }
}
