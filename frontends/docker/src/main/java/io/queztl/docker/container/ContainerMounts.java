package io.queztl.docker.container;

import io.queztl.api.resource.VolumeInfo;
import io.queztl.api.spec.RelaySettings;
import io.queztl.api.spec.Volume;
import io.queztl.base.files.FileTrees;
import io.queztl.base.json.JsonObject;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.http.EngineSocket;
import io.queztl.docker.volume.Volumes;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * The binds, volumes and tmpfs folders of a new container. For each path the first of these counts:
 * {@code -v}, {@code --mount} or {@code --tmpfs}; {@code --volumes-from}; an anonymous volume for
 * {@code Config.Volumes} and the image's {@code VOLUME}. Nothing is made before {@link #create}.
 */
final class ContainerMounts {
    /**
     * These sources mean the engine that runs the container, even if the host has another there.
     */
    private static final Set<String> ENGINE =
            Set.of("/var/run/docker.sock", "/run/docker.sock", "/var/run/docker.sock.raw");

    /** Where images of container engines keep their layers. overlayfs needs a disk there. */
    private static final Pattern ENGINE_DATA =
            Pattern.compile(
                    "/var|/var/lib/(docker|containerd|containers|buildkit|k0s|rancher(/\\w+)?)|/home/[^/]+/\\.local/share/(docker|containers|buildkit)");

    /** The label that chooses between folders and disks for a container's new volumes. */
    private static final String KIND_LABEL = "io.queztl.volumes";

    private static final int FILE_TYPE = 0170000;
    private static final int SOCKET = 0140000;

    /** Sorted by target, so that a mount comes after the mounts that contain it. */
    private final Map<String, MountPoint> points = new TreeMap<>();

    /** The options of each tmpfs, by its target. */
    private final Map<String, String> tmpfs = new TreeMap<>();

    /** The labels of new volumes, by their names. */
    private final Map<String, Map<String, String>> labels = new HashMap<>();

    /** The targets of the binds that are Unix sockets. */
    private final Set<String> sockets = new TreeSet<>();

    private final Set<String> newVolumes = new HashSet<>();
    private final Map<String, Object> declared = new LinkedHashMap<>();

    private final boolean privileged;
    private final boolean onDisks;

    /** Finds the containers that {@code --volumes-from} names. */
    @FunctionalInterface
    interface Others {
        List<MountPoint> mountsOf(String container) throws DockerException, IOException;
    }

    /**
     * Parses and validates the mounts.
     *
     * @param image the configuration of the image
     * @param body of the request
     */
    ContainerMounts(JsonObject image, JsonObject body, Others others)
            throws DockerException, IOException {
        JsonObject host = body.object("HostConfig");
        privileged = host.flag("Privileged");
        String kind = body.strings("Labels").getOrDefault(KIND_LABEL, "folder");
        if (!kind.matches("folder|disk")) {
            throw DockerException.invalid(
                    "invalid label %s=%s; expected folder or disk.".formatted(KIND_LABEL, kind));
        }
        onDisks = kind.equals("disk");
        for (String bind : host.textOrTexts("Binds")) {
            add(MountPoint.ofBind(bind), Map.of());
        }
        for (Map.Entry<String, String> each : host.strings("Tmpfs").entrySet()) {
            tmpfs.put(free(absolute(each.getKey())), each.getValue());
        }
        for (JsonObject mount : host.objects("Mounts")) {
            addMount(mount);
        }
        for (String text : host.textOrTexts("VolumesFrom").reversed()) {
            inherit(text, others);
        }
        for (JsonObject config : List.of(image, body)) {
            for (String path : config.object("Volumes").members().keySet()) {
                declared.put(path, Map.of());
                String target = MountPoint.clean(path);
                // An image with VOLUME / still runs: its root is the container's disk.
                if (!isTaken(target) && !(target.equals("/") && config.equals(image))) {
                    add(new MountPoint("", target, List.of(), "", false), Map.of());
                }
            }
        }
    }

    private static String absolute(String target) throws DockerException {
        if (!target.startsWith("/")) {
            throw DockerException.invalid(
                    "invalid mount path: '%s' mount path must be absolute".formatted(target));
        }
        return MountPoint.clean(target);
    }

    private boolean isTaken(String target) {
        return points.containsKey(target) || tmpfs.containsKey(target);
    }

    private String free(String target) throws DockerException {
        if (target.equals("/") || target.indexOf('\0') >= 0) {
            throw DockerException.invalid(
                    "invalid mount path: the destination must be a path below '/'");
        }
        if (isTaken(target)) {
            throw DockerException.invalid("Duplicate mount point: " + target);
        }
        return target;
    }

    private void add(MountPoint requested, Map<String, String> volumeLabels)
            throws DockerException {
        MountPoint point = requested;
        if (requested.source().isEmpty()) {
            point = requested.named(Volumes.anonymousName());
            newVolumes.add(point.source());
        }
        if (point.isBind()) {
            Path source = path(point.source());
            if (ENGINE.contains(MountPoint.clean(point.source())) || isSocket(source)) {
                sockets.add(point.target());
            } else if (Files.exists(source)
                    && !Files.isDirectory(source)
                    && !Files.isRegularFile(source)) {
                throw new DockerException(
                        DockerException.NOT_IMPLEMENTED,
                        ("--volume %s is not supported: a VM cannot share devices or pipes;"
                                        + " bind a folder, a file or a socket.")
                                .formatted(source));
            }
        }
        points.put(free(point.target()), point);
        labels.putIfAbsent(point.source(), volumeLabels);
    }

    private static boolean isSocket(Path path) {
        try {
            return ((int) Files.getAttribute(path, "unix:mode") & FILE_TYPE) == SOCKET;
        } catch (IOException e) {
            return false;
        }
    }

    private static Path path(String source) throws DockerException {
        try {
            return Path.of(source);
        } catch (InvalidPathException e) {
            throw DockerException.invalid(
                    "invalid mount source '%s': %s".formatted(source, e.getReason()));
        }
    }

    private void addMount(JsonObject mount) throws DockerException {
        String type = mount.text("Type");
        String target = absolute(mount.text("Target"));
        String source = mount.text("Source");
        String wrong = "invalid mount config for type \"%s\": ".formatted(type);
        for (String kind : List.of("Bind", "Volume", "Tmpfs")) {
            if (!kind.equalsIgnoreCase(type)
                    && JsonObject.isNonZero(mount.members().get(kind + "Options"))) {
                throw DockerException.invalid(
                        wrong + "field %sOptions must not be specified".formatted(kind));
            }
        }
        if (type.equals("tmpfs")) {
            tmpfs.put(free(target), tmpfsOptions(mount));
            return;
        }
        MountPoint point = MountPoint.ofMount(mount);
        if (!type.equals(point.isBind() ? "bind" : "volume")) {
            throw DockerException.invalid(
                    wrong
                            + "the source of type=bind is an absolute path, and that of"
                            + " type=volume a name, not '%s'".formatted(source));
        }
        if (point.isBind()
                && !mount.object("BindOptions").flag("CreateMountpoint")
                && !ENGINE.contains(MountPoint.clean(source))
                && !Files.exists(path(source))) {
            throw DockerException.invalid(wrong + "bind source path does not exist: " + source);
        }
        if (!point.subpath().isEmpty()
                && (source.isEmpty()
                        || point.subpath().startsWith("/")
                        || List.of(point.subpath().split("/", -1)).contains(".."))) {
            throw DockerException.invalid(
                    wrong + "volume-subpath must be a relative path within a named volume");
        }
        add(point, mount.object("VolumeOptions").strings("Labels"));
    }

    private static String tmpfsOptions(JsonObject mount) {
        JsonObject requested = mount.object("TmpfsOptions");
        List<String> options = new ArrayList<>();
        if (mount.flag("ReadOnly")) {
            options.add("ro");
        }
        if (requested.number("SizeBytes") != 0) {
            options.add("size=" + requested.number("SizeBytes"));
        }
        if (requested.number("Mode") != 0) {
            options.add("mode=" + Long.toOctalString(requested.number("Mode")));
        }
        if (requested.members().get("Options") instanceof List<?> more) {
            for (Object option : more) {
                // Each is a name alone, or a name and a value.
                options.add(
                        String.join(
                                "=",
                                JsonObject.of(Map.of("Options", option)).textOrTexts("Options")));
            }
        }
        return String.join(",", options);
    }

    /** Takes the mounts of {@code CONTAINER[:ro|:rw]} for the paths that are still free. */
    private void inherit(String text, Others others) throws DockerException, IOException {
        String[] parts = text.split(":", 2);
        if (parts.length > 1 && !parts[1].matches("ro|rw")) {
            throw DockerException.invalid(
                    "invalid mode: --volumes-from takes CONTAINER[:ro|:rw], not '%s'"
                            .formatted(text));
        }
        for (MountPoint point : others.mountsOf(parts[0])) {
            if (!isTaken(point.target())) {
                add(text.endsWith(":ro") ? point.readOnly() : point, Map.of());
            }
        }
    }

    /** The binds and volumes, outer ones first. */
    List<MountPoint> points() {
        return List.copyOf(points.values());
    }

    /**
     * The binds that are Unix sockets.
     *
     * @param engine the socket of this engine
     */
    List<RelaySettings.Socket> sockets(Path engine) {
        return points.values().stream()
                .filter(point -> sockets.contains(point.target()))
                .map(point ->
                        new RelaySettings.Socket(
                                isEngine(point.source(), engine) ? engine : Path.of(point.source()),
                                point.target()))
                .toList();
    }

    private static boolean isEngine(String source, Path engine) {
        String path = MountPoint.clean(source);
        return ENGINE.contains(path)
                || Stream.of(EngineSocket.values())
                        .anyMatch(
                                each -> engine.resolveSibling(each.file()).toString().equals(path));
    }

    /** Each tmpfs as {@code PATH[:OPTIONS]}. */
    List<String> tmpfs() {
        return tmpfs.entrySet().stream()
                .map(each ->
                        each.getKey() + (each.getValue().isEmpty() ? "" : ":" + each.getValue()))
                .toList();
    }

    /** {@code Config.Volumes} of the container: those of the image and of the request. */
    Map<String, Object> declared() {
        return declared;
    }

    /**
     * Creates missing volumes and host folders, as Docker does.
     *
     * @param diskBytes the size of a new disk volume
     */
    List<Volume> create(Volumes volumes, long diskBytes) throws DockerException, IOException {
        List<Volume> mounts = new ArrayList<>();
        for (MountPoint point : points.values()) {
            if (sockets.contains(point.target())) {
                continue;
            }
            Path folder;
            String disk = null;
            if (point.isBind()) {
                folder = path(point.source());
                if (Files.notExists(folder)) {
                    FileTrees.createForAllUsers(folder);
                }
            } else {
                Map<String, String> own = labels.getOrDefault(point.source(), Map.of());
                own = point.anonymous() ? Volumes.anonymous(own) : own;
                VolumeInfo volume =
                        point.writable()
                                        && point.subpath().isEmpty()
                                        && (onDisks
                                                || privileged
                                                        && ENGINE_DATA
                                                                .matcher(point.target())
                                                                .matches())
                                ? volumes.preferDisk(point.source(), own, diskBytes)
                                : volumes.obtain(point.source(), own);
                folder = volume.folder();
                disk = volume.disk() instanceof VolumeInfo.Disk its ? its.location() : null;
            }
            Volume mount =
                    new Volume(folder, point.target(), point.writable(), point.filled(), null)
                            .beneath(point.subpath());
            mounts.add(disk == null ? mount : mount.onDisk(disk));
        }
        return mounts;
    }

    /**
     * Deletes the anonymous volumes that {@link #create} created, after the container's creation
     * has failed.
     */
    void discard(Volumes volumes) {
        newVolumes.forEach(volumes::removeIfUnused);
    }
}
