package io.queztl.e2e.docker;

import io.queztl.base.json.Json;
import io.queztl.guests.oci.DiskFolder;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.IntStream;
import java.util.zip.GZIPInputStream;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveInputStream;
import org.jspecify.annotations.Nullable;

/** An image in the format of {@code docker save}, as facts that can be compared line by line. */
final class SavedImage {
    private static final List<String> MEMBERS =
            List.of("Cmd", "Entrypoint", "User", "WorkingDir", "StopSignal", "Shell", "OnBuild");
    private static final List<String> OBJECTS =
            List.of("Labels", "Volumes", "ExposedPorts", "Healthcheck");

    /** Both builders provide these to RUN, and leave something of their own in the image. */
    private static final Set<String> LEFT_BY_RUN =
            Set.of("/etc/hostname", "/etc/hosts", "/etc/resolv.conf");

    /** buildah leaves the mount points of RUN in the image. */
    private static final Set<String> MOUNT_POINTS = Set.of("/dev", "/proc", "/run", "/sys");

    private static final String PLAIN_FOLDER = "folder 755 0:0";

    /** The settings, and the files by absolute path: kind, mode, owner and content of each. */
    final Map<String, String> facts = new TreeMap<>();

    /** The folders that Queztl adds to every image. */
    private final Set<String> added = new TreeSet<>();

    /** All but the folders, after each layer that changes any of that. */
    private final List<Map<String, String>> layers = new ArrayList<>();

    private final int modeBits;

    /**
     * @param modeBits those that are compared
     */
    SavedImage(Path archive, int modeBits) throws IOException, Json.SyntaxException {
        this.modeBits = modeBits;
        Map<String, byte[]> parts = new HashMap<>();
        try (TarArchiveInputStream tar = new TarArchiveInputStream(Files.newInputStream(archive))) {
            for (TarArchiveEntry e = tar.getNextEntry(); e != null; e = tar.getNextEntry()) {
                parts.put(e.getName(), tar.readAllBytes());
            }
        }
        Map<?, ?> manifest = map(list(json(parts.get("manifest.json"))).getFirst());
        configuration(map(json(parts.get(String.valueOf(manifest.get("Config"))))));
        for (Object name : list(manifest.get("Layers"))) {
            byte[] bytes = Objects.requireNonNull(parts.get(String.valueOf(name)));
            InputStream in = new ByteArrayInputStream(bytes);
            layer(bytes.length > 0 && bytes[0] == 0x1f ? new GZIPInputStream(in) : in);
            Map<String, String> files = new TreeMap<>(facts);
            files.entrySet()
                    .removeIf(each ->
                            !each.getKey().startsWith("/") || each.getValue().startsWith("folder"));
            files.keySet().removeAll(LEFT_BY_RUN);
            if (!files.equals(layers.isEmpty() ? Map.of() : layers.getLast())) {
                layers.add(files);
            }
        }
    }

    private static @Nullable Object json(byte @Nullable [] bytes) throws Json.SyntaxException {
        return Json.parse(new String(Objects.requireNonNull(bytes), StandardCharsets.UTF_8));
    }

    private static Map<?, ?> map(@Nullable Object value) {
        return value instanceof Map<?, ?> map ? map : Map.of();
    }

    private static List<?> list(@Nullable Object value) {
        return value instanceof List<?> list ? list : List.of();
    }

    private void configuration(Map<?, ?> document) {
        Map<?, ?> config = map(document.get("config"));
        setting("author", document.get("author"));
        MEMBERS.forEach(name -> setting(name, config.get(name)));
        for (String name : OBJECTS) {
            map(config.get(name))
                    .forEach((key, value) -> facts.put(name + " " + key, Json.write(value)));
        }
        for (Object each : list(config.get("Env"))) {
            String[] pair = String.valueOf(each).split("=", 2);
            facts.put("Env " + pair[0], pair[1]);
        }
        facts.remove("Labels io.buildah.version");
    }

    /** Absent, null and empty mean the same. */
    private void setting(String name, @Nullable Object value) {
        if (value != null && !value.equals("") && !value.equals(List.of())) {
            facts.put(name, Json.write(value));
        }
    }

    private void layer(InputStream in) throws IOException {
        try (TarArchiveInputStream tar = new TarArchiveInputStream(in, "UTF-8")) {
            for (TarArchiveEntry e = tar.getNextEntry(); e != null; e = tar.getNextEntry()) {
                String path = path(e.getName());
                if (path.isEmpty()) {
                    continue;
                }
                if (!e.isDirectory()) {
                    String gone = path.replace("/.wh..wh..opq", "").replace("/.wh.", "/");
                    facts.keySet().removeIf(name -> name.startsWith(gone + "/"));
                    if (!gone.equals(path)) {
                        facts.remove(path.endsWith("..opq") ? path : gone);
                        continue;
                    }
                }
                for (int at = path.indexOf('/', 1); at > 0; at = path.indexOf('/', at + 1)) {
                    facts.putIfAbsent(path.substring(0, at), PLAIN_FOLDER);
                }
                if (e.getModTime().toInstant().getEpochSecond() == DiskFolder.ADDED_SECONDS) {
                    added.add(path);
                }
                facts.put(
                        path,
                        e.isLink()
                                ? facts.getOrDefault(path(e.getLinkName()), "?")
                                : described(e, tar));
            }
        }
    }

    private static String path(String name) {
        return ("/" + name).replaceFirst("^/\\./", "/").replaceFirst("/+$", "").replace("//", "/");
    }

    private String described(TarArchiveEntry e, InputStream content) throws IOException {
        String owner = e.getLongUserId() + ":" + e.getLongGroupId();
        if (e.isSymbolicLink()) {
            return "link %s to %s".formatted(owner, e.getLinkName());
        }
        String both = "%o %s".formatted(e.getMode() & modeBits, owner);
        return e.isDirectory()
                ? "folder " + both
                : "file %s %08x".formatted(both, Arrays.hashCode(content.readAllBytes()));
    }

    /** The layers after which buildah's image has other files than this one. */
    List<String> layerDifferences(SavedImage buildahs) {
        if (layers.size() != buildahs.layers.size()) {
            return List.of(
                    "layers with files: Queztl <%d>, buildah <%d>"
                            .formatted(layers.size(), buildahs.layers.size()));
        }
        return IntStream.range(0, layers.size())
                .filter(i -> !layers.get(i).equals(buildahs.layers.get(i)))
                .mapToObj(i ->
                        "layer %d: Queztl <%s>, buildah <%s>"
                                .formatted(i, layers.get(i), buildahs.layers.get(i)))
                .toList();
    }

    /** The facts in which buildah's image differs from this one of Queztl's, one on each line. */
    List<String> differences(SavedImage buildahs) {
        Set<String> names = new TreeSet<>(facts.keySet());
        names.removeAll(added);
        for (Map.Entry<String, String> each : buildahs.facts.entrySet()) {
            // Docker creates the folder of a VOLUME when a container starts, buildah at times
            // before.
            boolean buildahsOwn =
                    facts.containsKey("Volumes " + each.getKey())
                            || MOUNT_POINTS.contains(each.getKey());
            if (!each.getValue().equals(PLAIN_FOLDER) || !buildahsOwn) {
                names.add(each.getKey());
            }
        }
        names.removeAll(LEFT_BY_RUN);
        return names.stream()
                .filter(name -> !Objects.equals(facts.get(name), buildahs.facts.get(name)))
                .map(name ->
                        "%s: Queztl <%s>, buildah <%s>"
                                .formatted(name, facts.get(name), buildahs.facts.get(name)))
                .toList();
    }
}
