package io.queztl.docker.copy;

import io.queztl.docker.dockerfile.DockerfileException;
import io.queztl.docker.dockerfile.Glob;
import io.queztl.docker.dockerfile.IgnoreRules;
import io.queztl.guests.oci.DiskFolder;
import io.queztl.images.tree.FileNode;
import io.queztl.images.tree.FileTree;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** A root folder and the paths in it. Symbolic links are followed within the tree only. */
public final class BuildTree {
    static final int MAX_PATH = 4095;
    static final int MAX_NAME = 255;

    private static final int MAX_LINKS = 40;
    private static final int MAX_MATCHES = 1_000_000;

    private final BuildFile root;

    /**
     * Where a path leads.
     *
     * @param names from the root, without any symbolic link
     * @param file null if nothing is there
     */
    record Place(List<String> names, @Nullable BuildFile file) {}

    /**
     * A file that a source of {@code COPY} names.
     *
     * @param names its path as it was named or matched
     * @param file what the path leads to
     */
    public record Match(List<String> names, BuildFile file) {
        /** The last name of the path; empty for the root. */
        public String name() {
            return names.isEmpty() ? "" : names.getLast();
        }
    }

    /** Takes the files of a tree, each folder before what it holds. */
    @FunctionalInterface
    interface Visitor {
        void visit(String path, BuildFile file) throws IOException;
    }

    BuildTree(BuildFile root) {
        this.root = root;
    }

    /** A tree without files. */
    public static BuildTree empty() {
        return new BuildTree(BuildFile.folder(Owner.ROOT, BuildFile.Origin.IMPLIED));
    }

    /** A tree with one file. */
    public static BuildTree of(String name, BuildFile file) throws IOException {
        BuildTree tree = empty();
        tree.root.children().put(name, file);
        return tree;
    }

    /** The files of a disk, which must stay open while the tree is used. */
    public static BuildTree of(DiskFolder disk) throws IOException {
        return new BuildTree(BuildFile.root(disk));
    }

    BuildFile root() {
        return root;
    }

    /** The names of a path that a user has written. */
    static List<String> names(String path) {
        return IgnoreRules.names(DiskFolder.bytes(path));
    }

    /** Follows a path and all links on it, also to where nothing exists yet. */
    Place resolve(List<String> path) throws IOException {
        Deque<String> left = new ArrayDeque<>(path);
        List<String> names = new ArrayList<>();
        List<@Nullable BuildFile> files = new ArrayList<>();
        int links = 0;
        while (!left.isEmpty()) {
            String name = left.pop();
            if (name.equals("..") && !names.isEmpty()) {
                names.removeLast();
                files.removeLast();
            }
            if (name.isEmpty() || name.equals(".") || name.equals("..")) {
                continue;
            }
            BuildFile here = files.isEmpty() ? root : files.getLast();
            BuildFile next = here == null || !here.isFolder() ? null : here.children().get(name);
            if (next == null || !next.isLink()) {
                names.add(name);
                files.add(next);
                continue;
            }
            if (++links > MAX_LINKS) {
                throw new DockerfileException("too many symbolic links in " + shown(path));
            }
            String target = next.node().target();
            if (target.startsWith("/")) {
                names.clear();
                files.clear();
            }
            Arrays.asList(target.split("/", -1)).reversed().forEach(left::push);
        }
        return new Place(names, files.isEmpty() ? root : files.getLast());
    }

    static String shown(List<String> names) {
        return "'/" + FileTree.shown(String.join("/", names)) + "'";
    }

    /** The description of what a path leads to; null if there is nothing. */
    public @Nullable FileNode find(String path) throws IOException {
        BuildFile file = resolve(names(path)).file();
        return file == null ? null : file.node();
    }

    /** The bytes of a regular file; null if there is none, or it has more than {@code most}. */
    public byte @Nullable [] read(String path, int most) throws IOException {
        BuildFile file = resolve(names(path)).file();
        if (file == null || file.node().kind() != FileNode.Kind.FILE || file.node().size() > most) {
            return null;
        }
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        file.content().copy(bytes);
        return bytes.toByteArray();
    }

    /** Removes the unused folders that were added for guests, such as {@code /run}. */
    public void removeGuestFolders() throws IOException {
        for (Map.Entry<String, BuildFile> each : Map.copyOf(root.children()).entrySet()) {
            if (each.getValue().isAddedForGuest()) {
                root.children().remove(each.getKey());
            }
        }
    }

    /** Removes the entry at a path, if there is one. */
    public void remove(String path) throws IOException {
        List<String> names = names(path);
        BuildFile folder =
                names.isEmpty() ? null : resolve(names.subList(0, names.size() - 1)).file();
        if (folder != null) {
            folder.children().remove(names.getLast());
        }
    }

    /** The files that a path with wildcards names, sorted. Only folders on its way are read. */
    public List<Match> matching(String pattern) throws IOException {
        return matching(pattern, false);
    }

    /**
     * @param deep whether {@code **} is any number of folders, rather than one name
     */
    List<Match> matching(String pattern, boolean deep) throws IOException {
        if (pattern.length() > IgnoreRules.MAX_PATTERN) {
            throw tooLong(names(pattern));
        }
        List<Match> found = List.of(new Match(List.of(), root));
        for (String part : IgnoreRules.names(pattern)) {
            if (deep && part.equals("**")) {
                found = withFoldersBelow(found);
                continue;
            }
            Glob glob = Glob.isPattern(part) ? Glob.ofName(part) : null;
            List<Match> next = new ArrayList<>();
            for (Match folder : found) {
                for (Map.Entry<String, BuildFile> each : matching(folder.file, part, glob)) {
                    List<String> names = new ArrayList<>(folder.names);
                    names.add(each.getKey());
                    BuildFile file = each.getValue();
                    // A link that leads nowhere is copied as a link.
                    BuildFile target = file.isLink() ? resolve(names).file() : null;
                    next.add(new Match(names, target == null ? file : target));
                }
                checkCount(next.size());
            }
            found = next;
        }
        return found;
    }

    private static void checkCount(int matches) {
        if (matches > MAX_MATCHES) {
            throw new DockerfileException(
                    "a wildcard matches more than the limit of %d files".formatted(MAX_MATCHES));
        }
    }

    private static List<Match> withFoldersBelow(List<Match> tops) throws IOException {
        Set<Match> all = new LinkedHashSet<>();
        for (Match top : tops) {
            if (top.file.isFolder() && all.add(top)) {
                walk(
                        top.file,
                        "",
                        true,
                        (path, file) -> {
                            if (file.isFolder()) {
                                List<String> names = new ArrayList<>(top.names);
                                names.addAll(IgnoreRules.names(path));
                                all.add(new Match(names, file));
                                checkCount(all.size());
                            }
                        });
            }
        }
        return List.copyOf(all);
    }

    private static List<Map.Entry<String, BuildFile>> matching(
            BuildFile folder, String part, @Nullable Glob glob) throws IOException {
        if (!folder.isFolder()) {
            return List.of();
        }
        List<Map.Entry<String, BuildFile>> found = new ArrayList<>();
        if (glob != null) {
            for (Map.Entry<String, BuildFile> each : folder.children().entrySet()) {
                byte[] name = each.getKey().getBytes(StandardCharsets.ISO_8859_1);
                if (glob.matches(new String(name, StandardCharsets.UTF_8))) {
                    found.add(each);
                }
            }
        }
        // A name such as '[id].js' is taken literally where it matches nothing as a pattern.
        String name = DiskFolder.bytes(part);
        BuildFile literal = found.isEmpty() ? folder.children().get(name) : null;
        return literal == null ? found : List.of(Map.entry(name, literal));
    }

    /**
     * Visits what a folder holds.
     *
     * @param unread whether folders that were not read from their disk yet are entered too
     */
    static void walk(BuildFile folder, String prefix, boolean unread, Visitor visitor)
            throws IOException {
        Map<String, BuildFile> children = unread ? folder.children() : folder.knownChildren();
        for (Map.Entry<String, BuildFile> each : children.entrySet()) {
            String path = prefix + each.getKey();
            if (path.length() > MAX_PATH) {
                throw tooLong(List.of(path));
            }
            visitor.visit(path, each.getValue());
            if (each.getValue().isFolder()) {
                walk(each.getValue(), path + "/", unread, visitor);
            }
        }
    }

    static DockerfileException tooLong(List<String> names) {
        return new DockerfileException(
                "the path %s is longer than the limit of %d bytes, or has a name of more than %d"
                        .formatted(shown(names), MAX_PATH, MAX_NAME));
    }
}
