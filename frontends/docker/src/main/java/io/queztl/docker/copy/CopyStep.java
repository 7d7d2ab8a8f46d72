package io.queztl.docker.copy;

import io.queztl.api.spec.Digest;
import io.queztl.docker.dockerfile.DockerfileException;
import io.queztl.images.tree.FileNode;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.security.DigestOutputStream;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * One {@code COPY} or {@code ADD}, by the rules of the Dockerfile reference.
 *
 * @param sources in the order in which they are copied
 * @param target an absolute path
 * @param into whether the target is a folder even if it does not exist
 * @param chown the value of {@code --chown}; empty without it
 * @param mode the value of {@code --chmod}
 */
public record CopyStep(List<Source> sources, String target, boolean into, String chown, Chmod mode)
        implements FileStep {
    /** Reads an archive that {@code ADD} unpacks. */
    @FunctionalInterface
    public interface Archive {
        /** Its files. */
        BuildTree read() throws IOException;
    }

    /**
     * A file or a folder to copy.
     *
     * @param name what a file is called in a target folder
     * @param keepsOwners whether its owners are kept, rather than replaced by root
     * @param archive the file's content, if that is unpacked in place of the file
     */
    public record Source(
            String name, BuildFile file, boolean keepsOwners, @Nullable Archive archive) {}

    /** A digest of everything that decides the result, without the files' times. */
    public String key() throws IOException {
        MessageDigest sum = Digest.start();
        Map<Object, Integer> numbers = new HashMap<>();
        try (DataOutputStream out =
                new DataOutputStream(
                        new DigestOutputStream(OutputStream.nullOutputStream(), sum))) {
            text(out, String.join("\0", target, "" + into, chown, mode.key()));
            for (Source source : sources) {
                text(out, "source " + (source.archive != null) + source.keepsOwners);
                BuildTree.Visitor digest =
                        (path, file) -> {
                            text(out, path);
                            numbers.putIfAbsent(file.identity(), numbers.size());
                            out.writeInt(numbers.getOrDefault(file.identity(), 0));
                            digest(out, file, source.keepsOwners);
                        };
                digest.visit(source.name, source.file);
                BuildTree.walk(source.file, "/", source.file.isFolder(), digest);
            }
        }
        return HexFormat.of().formatHex(sum.digest());
    }

    private static void digest(DataOutputStream out, BuildFile file, boolean owners)
            throws IOException {
        FileNode node = file.node();
        text(out, node.kind() + " " + file.origin() + " " + node.target());
        out.writeInt(node.permissions());
        out.writeInt(owners ? node.user() : 0);
        out.writeInt(owners ? node.group() : 0);
        out.writeInt(node.major());
        out.writeInt(node.minor());
        out.writeInt(node.attributes().size());
        for (Map.Entry<String, byte[]> each : node.attributes().entrySet()) {
            text(out, each.getKey() + "=" + HexFormat.of().formatHex(each.getValue()));
        }
        if (node.kind() == FileNode.Kind.FILE) {
            out.writeLong(node.size());
            file.content().copy(out);
        }
    }

    private static void text(DataOutputStream out, String text) throws IOException {
        byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
        out.writeInt(bytes.length);
        out.write(bytes);
    }

    @Override
    public void applyTo(StageFiles files) throws IOException {
        Owner owner = chown.isEmpty() ? null : Owner.ofChown(chown, files.tree());
        Owner ofFolders = owner == null ? Owner.ROOT : owner;
        for (Source source : sources) {
            boolean keeps = source.keepsOwners || source.archive != null;
            Copier copier =
                    new Copier(
                            files,
                            keeps ? owner : ofFolders,
                            mode,
                            source.archive != null,
                            new HashMap<>());
            BuildFile file = source.archive == null ? source.file : source.archive.read().root();
            BuildTree.Place place = files.tree().resolve(BuildTree.names(target));
            List<String> path = new ArrayList<>(place.names());
            BuildFile there = place.file();
            if (file.isFolder()) {
                // Only its content is copied: the target keeps its owner and mode.
                copier.content(file, files.folder(path, ofFolders), path);
            } else {
                boolean named = into || there != null && there.isFolder();
                String name = named ? source.name : path.removeLast();
                if (name.matches("\\.{0,2}|.*/.*")) {
                    throw new DockerfileException(
                            "cannot determine a file name from the source; name the target file");
                }
                copier.copy(file, files.folder(path, ofFolders), path, name);
            }
        }
    }

    /**
     * Copies one source.
     *
     * @param owner null to keep that of each file
     * @param unpacks whether the source is an archive, whose folders replace files
     * @param identities of the copies by those of the originals, so that hard links stay links
     */
    private record Copier(
            StageFiles files,
            @Nullable Owner owner,
            Chmod mode,
            boolean unpacks,
            Map<Object, Object> identities) {
        void content(BuildFile source, BuildFile folder, List<String> path) throws IOException {
            for (Map.Entry<String, BuildFile> each : source.children().entrySet()) {
                if (!each.getValue().isAddedForGuest()) {
                    copy(each.getValue(), folder, path, each.getKey());
                }
            }
        }

        void copy(BuildFile source, BuildFile folder, List<String> above, String name)
                throws IOException {
            List<String> path = new ArrayList<>(above);
            path.add(name);
            BuildFile there = folder.children().get(name);
            if (there != null && there.isLink() && source.isFolder()) {
                // Such as lib/ onto /lib, where that is a link to /usr/lib.
                content(source, files.folder(path, owner == null ? Owner.ROOT : owner), path);
                return;
            }
            if (there != null && !there.isFolder() && source.isFolder() && !unpacks) {
                throw new DockerfileException(
                        "cannot replace the file %s with a folder"
                                .formatted(BuildTree.shown(path)));
            }
            if (there == null || !there.isFolder() || !source.isFolder()) {
                Object identity = identities.computeIfAbsent(source.identity(), _ -> new Object());
                there =
                        new BuildFile(
                                described(source),
                                source.content(),
                                identity,
                                BuildFile.Origin.CHANGED);
                files.put(folder, name, there);
            } else if (source.origin() != BuildFile.Origin.IMPLIED) {
                files.describe(there, described(source));
            }
            if (source.isFolder()) {
                content(source, there, path);
            }
        }

        private FileNode described(BuildFile source) {
            FileNode from = source.node();
            int permissions =
                    source.isLink()
                            ? from.permissions()
                            : mode.apply(from.permissions(), source.isFolder());
            FileNode node =
                    new FileNode(from.kind(), permissions)
                            .owned(
                                    permissions,
                                    owner == null ? from.user() : owner.user(),
                                    owner == null ? from.group() : owner.group())
                            .changed(from.seconds(), from.nanoseconds())
                            .pointingTo(from.target())
                            .device(from.major(), from.minor())
                            .holding(0, from.size());
            node.attributes().putAll(from.attributes());
            return node;
        }
    }
}
