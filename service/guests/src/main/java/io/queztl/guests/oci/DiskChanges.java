package io.queztl.guests.oci;

import io.queztl.api.spec.Digest;
import io.queztl.images.partition.DiskFormatException;
import io.queztl.images.tree.FileNode;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;

/** Compares the files of a disk with those of the disk that it was derived from. */
public final class DiskChanges {
    /** Files that Docker mounts over a container's disk, and so never reports as changed. */
    public static final Set<String> OF_ENGINE =
            Set.of("/etc/hosts", "/etc/hostname", "/etc/resolv.conf", "/etc/mtab", "/.dockerenv");

    /** Paths that belong to the file system itself. */
    private static final Pattern OWN = Pattern.compile("lost\\+found(/.*)?");

    /** Each file takes about 200 bytes of memory. */
    private static final int MAX_FILES = 2_000_000;

    private DiskChanges() {}

    /** The kind of change. */
    public enum Kind {
        MODIFIED,
        ADDED,
        DELETED
    }

    /**
     * A changed file.
     *
     * @param path absolute
     */
    public record Change(Kind kind, String path) {}

    /** The metadata that is compared; contents are not read. */
    record Metadata(
            FileNode.Kind kind,
            int permissions,
            int user,
            int group,
            long seconds,
            int nanoseconds,
            long size,
            String target,
            int major,
            int minor,
            Map<String, String> attributes) {
        static Metadata of(FileNode file) {
            boolean directory = file.kind() == FileNode.Kind.DIRECTORY;
            return new Metadata(
                    file.kind(),
                    file.permissions(),
                    file.user(),
                    file.group(),
                    file.seconds(),
                    file.nanoseconds(),
                    directory ? 0 : file.size(),
                    file.target(),
                    file.major(),
                    file.minor(),
                    comparable(file.attributes()));
        }

        private static Map<String, String> comparable(Map<String, byte[]> attributes) {
            Map<String, String> texts = new HashMap<>();
            attributes.forEach((name, value) -> texts.put(name, Digest.of(value)));
            return Map.copyOf(texts);
        }
    }

    /**
     * Compares two disks.
     *
     * @return changes sorted by path; a deleted directory is listed without its contents
     */
    public static List<Change> between(DiskFolder before, DiskFolder after) throws IOException {
        Map<String, Metadata> were = new HashMap<>();
        before.visit((path, file, _, _) -> {
            check(were.size());
            were.put(path, Metadata.of(file));
        });
        TreeMap<String, Kind> changes = new TreeMap<>();
        after.visit((path, file, _, _) -> {
            check(changes.size());
            Metadata was = were.remove(path);
            if (was == null) {
                note(changes, path, Kind.ADDED);
            } else if (!was.equals(Metadata.of(file))) {
                note(changes, path, Kind.MODIFIED);
            }
        });
        for (String path : were.keySet()) {
            if (!were.containsKey(parent(path))) {
                note(changes, path, Kind.DELETED);
            }
        }
        List<Change> all = new ArrayList<>();
        changes.forEach((path, kind) -> {
            byte[] bytes = path.getBytes(StandardCharsets.ISO_8859_1);
            all.add(new Change(kind, "/" + new String(bytes, StandardCharsets.UTF_8)));
        });
        return all;
    }

    /** Fails if a disk has too many files to compare. */
    static void check(int files) throws DiskFormatException {
        if (files >= MAX_FILES) {
            throw new DiskFormatException("it has more than %d files to compare", MAX_FILES);
        }
    }

    private static String parent(String path) {
        return path.substring(0, Math.max(path.lastIndexOf('/'), 0));
    }

    /** Records a change, and marks the parent directories as modified. */
    private static void note(Map<String, Kind> changes, String path, Kind kind) {
        if (path.isEmpty() || OWN.matcher(path).matches()) {
            return;
        }
        Kind _ = changes.put(path, kind);
        for (String in = parent(path); !in.isEmpty(); in = parent(in)) {
            Kind _ = changes.putIfAbsent(in, Kind.MODIFIED);
        }
    }
}
