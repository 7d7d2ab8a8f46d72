package io.queztl.docker.container;

import io.queztl.api.resource.VolumeInfo;
import io.queztl.api.resource.VolumeService;
import io.queztl.api.spec.VolumePaths;
import io.queztl.base.files.Home;
import io.queztl.base.json.JsonObject;
import io.queztl.docker.http.DockerException;
import io.queztl.vmm.config.ShareConfig;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;

/**
 * A bind or a volume of a container.
 *
 * @param source an absolute path of the host, or the name of a volume
 * @param target the path in the container, as {@link #clean} writes it
 * @param options that follow the target in {@code -v}, such as {@code ro} and {@code nocopy}
 * @param subpath the folder within the volume that is mounted; empty for all of it
 * @param anonymous whether the engine has generated the volume's name for this container
 */
public record MountPoint(
        String source, String target, List<String> options, String subpath, boolean anonymous) {
    private static final Set<String> PROPAGATIONS =
            Set.of("private", "rprivate", "slave", "rslave", "shared", "rshared");

    /** These ask for SELinux labels, owners and caching, which a file server does not need. */
    private static final Set<String> OTHER_OPTIONS =
            Set.of("", "ro", "rw", "nocopy", "z", "Z", "U", "cached", "consistent", "delegated");

    /** Reads an entry of {@code HostConfig.Binds}; a path alone has an empty source. */
    static MountPoint ofBind(String text) throws DockerException {
        int colon = text.lastIndexOf(":/");
        if (text.startsWith("/") && text.indexOf(':') < 0) {
            return new MountPoint("", clean(text), List.of(), "", false);
        }
        if (colon < 1) {
            throw new DockerException(
                    DockerException.BAD_REQUEST,
                    "invalid volume specification: '%s'; --volume takes [SOURCE:]/PATH[:OPTIONS]."
                            .formatted(text));
        }
        String[] rest = text.substring(colon + 1).split(":", 2);
        List<String> options = rest.length > 1 ? List.of(rest[1].split(",", -1)) : List.of();
        for (String option : options) {
            if (!PROPAGATIONS.contains(option) && !OTHER_OPTIONS.contains(option)) {
                throw new DockerException(
                        DockerException.BAD_REQUEST,
                        "invalid mode: '%s' in --volume %s; use ro, rw or nocopy."
                                .formatted(option, text));
            }
        }
        return new MountPoint(text.substring(0, colon), clean(rest[0]), options, "", false);
    }

    /** Reads an entry of {@code HostConfig.Mounts} of the type {@code bind} or {@code volume}. */
    static MountPoint ofMount(JsonObject mount) {
        JsonObject volume = mount.object("VolumeOptions");
        List<String> options = new ArrayList<>();
        if (mount.flag("ReadOnly")) {
            options.add("ro");
        }
        if (volume.flag("NoCopy")) {
            options.add("nocopy");
        }
        String propagation = mount.object("BindOptions").text("Propagation");
        if (PROPAGATIONS.contains(propagation)) {
            options.add(propagation);
        }
        return new MountPoint(
                mount.text("Source"),
                clean(mount.text("Target")),
                options,
                volume.text("Subpath"),
                false);
    }

    /**
     * A shared folder of a VM that another front end has created.
     *
     * @param base where relative paths of that VM begin
     */
    static MountPoint ofShare(ShareConfig share, String target, Path base, Home home) {
        Path folder = base.resolve(share.folder()).normalize();
        String volume = VolumePaths.nameAround(folder);
        boolean whole = volume != null && folder.equals(VolumePaths.folder(home, volume));
        return new MountPoint(
                volume != null && whole ? volume : folder.toString(),
                clean(target),
                share.writable() ? List.of() : List.of("ro"),
                Objects.requireNonNullElse(share.subpath(), ""),
                false);
    }

    /** Reads what {@link #stored} has written. */
    static MountPoint ofStored(JsonObject stored) {
        return new MountPoint(
                stored.text("Source"),
                stored.text("Target"),
                stored.textOrTexts("Options"),
                stored.text("Subpath"),
                stored.flag("Anonymous"));
    }

    /** A path from the root, without {@code .}, {@code ..} and surplus slashes. */
    public static String clean(String path) {
        Deque<String> names = new ArrayDeque<>();
        for (String name : path.split("/", -1)) {
            if (name.equals("..")) {
                names.pollLast();
            } else if (!name.isEmpty() && !name.equals(".")) {
                names.add(name);
            }
        }
        return "/" + String.join("/", names);
    }

    boolean isBind() {
        return source.startsWith("/");
    }

    /** Whether the container may change it. */
    public boolean writable() {
        return !options.contains("ro");
    }

    /** Whether a volume that is empty is filled from the image. */
    public boolean filled() {
        return !isBind() && !options.contains("nocopy");
    }

    /** A copy whose source is a new anonymous volume. */
    MountPoint named(String name) {
        return new MountPoint(name, target, options, subpath, true);
    }

    /** A read-only copy. */
    MountPoint readOnly() {
        List<String> changed = new ArrayList<>(options);
        changed.removeIf(option -> option.equals("rw") || option.equals("ro"));
        changed.add("ro");
        return new MountPoint(source, target, changed, subpath, anonymous);
    }

    /** The mount as stored in {@code container.json}. */
    Map<String, Object> stored() {
        Map<String, Object> members = new LinkedHashMap<>();
        members.put("Source", source);
        members.put("Target", target);
        members.put("Options", options);
        members.put("Subpath", subpath);
        members.put("Anonymous", anonymous);
        return members;
    }

    /** As an entry of {@code Mounts} in a container's description. */
    Map<String, Object> describe(VolumeService volumes) {
        String propagation =
                options.stream().filter(PROPAGATIONS::contains).findFirst().orElse("rprivate");
        VolumeInfo volume = isBind() ? null : volumes.find(source);
        Map<String, Object> members = new LinkedHashMap<>();
        members.put("Type", isBind() ? "bind" : "volume");
        members.put("Name", isBind() ? "" : source);
        members.put("Source", isBind() ? source : volume == null ? "" : volume.folder().toString());
        members.put("Destination", target);
        members.put("Driver", isBind() ? "" : "local");
        members.put("Mode", String.join(",", options));
        members.put("RW", writable());
        members.put("Propagation", isBind() ? propagation : "");
        return members;
    }
}
