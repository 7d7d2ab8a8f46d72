package io.queztl.docker.copy;

import io.queztl.docker.dockerfile.IgnoreRules;
import io.queztl.guests.oci.DiskFolder;
import java.io.IOException;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Folders that have only some files of a tree, for {@code --parents} and {@code --exclude}. */
public final class Selection {
    /** With {@code --parents}, the folders before this mark are not copied. */
    private static final String PIVOT = "/./";

    private Selection() {}

    /**
     * A folder that has the matches of a pattern at their paths. In the pattern, {@code **} is any
     * number of folders.
     *
     * @return null if nothing matches
     */
    public static @Nullable BuildFile withParents(BuildTree tree, String pattern)
            throws IOException {
        int dropped = BuildTree.names(pattern.substring(0, pattern.indexOf(PIVOT) + 1)).size();
        List<BuildTree.Match> matches = tree.matching(pattern, true);
        BuildFile top = BuildFile.folder(Owner.ROOT, BuildFile.Origin.IMPLIED);
        Set<BuildFile> partial = new HashSet<>(Set.of(top));
        for (BuildTree.Match match : matches) {
            List<String> names = match.names();
            if (names.size() <= dropped) {
                top.children().putAll(match.file().children());
                continue;
            }
            BuildFile folder = top;
            for (int i = dropped; partial.contains(folder); i++) {
                BuildFile original =
                        Objects.requireNonNull(tree.resolve(names.subList(0, i)).file());
                String name = names.get(i);
                if (i == names.size() - 1) {
                    folder.children().put(name, original.children().get(name));
                    break;
                }
                BuildFile next = folder.children().get(name);
                if (next == null) {
                    BuildFile parent = tree.resolve(names.subList(0, i + 1)).file();
                    // Implied, so that a folder which the stage already has is left as it is.
                    next = emptied(Objects.requireNonNull(parent), BuildFile.Origin.IMPLIED);
                    partial.add(next);
                    folder.children().put(name, next);
                }
                folder = next;
            }
        }
        return matches.isEmpty() ? null : top;
    }

    /**
     * A source without the files that patterns name.
     *
     * @param patterns as in {@code .dockerignore}, relative to the source
     * @return null if the source is a file that is excluded
     */
    public static CopyStep.@Nullable Source without(CopyStep.Source source, List<String> patterns)
            throws IOException {
        String rules = DiskFolder.bytes(String.join("\n", patterns));
        if (!source.file().isFolder()) {
            return IgnoreRules.excludes(rules, source.name()) ? null : source;
        }
        return new CopyStep.Source(
                source.name(), without(source.file(), "", rules), source.keepsOwners(), null);
    }

    /** A context without the files that the text of a {@code .dockerignore} names. */
    public static BuildTree without(BuildTree tree, String rules) throws IOException {
        return new BuildTree(without(tree.root(), "", DiskFolder.bytes(rules)));
    }

    private static BuildFile without(BuildFile folder, String prefix, String rules)
            throws IOException {
        if (prefix.length() > BuildTree.MAX_PATH) {
            throw BuildTree.tooLong(List.of(prefix));
        }
        BuildFile kept = emptied(folder, folder.origin());
        for (Map.Entry<String, BuildFile> each : folder.children().entrySet()) {
            String path = prefix + each.getKey();
            BuildFile file = each.getValue();
            file = file.isFolder() ? without(file, path + "/", rules) : file;
            // An exception may keep a file of an excluded folder.
            if (!IgnoreRules.excludes(rules, path) || !file.knownChildren().isEmpty()) {
                kept.children().put(each.getKey(), file);
            }
        }
        return kept;
    }

    private static BuildFile emptied(BuildFile folder, BuildFile.Origin origin) {
        return new BuildFile(folder.node(), folder.content(), folder.identity(), origin);
    }
}
