package io.queztl.docker.build;

import io.queztl.api.spec.UserText;
import io.queztl.base.process.ByteText;
import io.queztl.docker.copy.ArchiveTree;
import io.queztl.docker.copy.BuildFile;
import io.queztl.docker.copy.BuildTree;
import io.queztl.docker.copy.CopyStep;
import io.queztl.docker.dockerfile.Dockerfile;
import io.queztl.docker.dockerfile.DockerfileException;
import io.queztl.docker.dockerfile.IgnoreRules;
import io.queztl.docker.dockerfile.Instruction;
import io.queztl.docker.http.DockerException;
import io.queztl.guests.oci.BuildDisks;
import io.queztl.guests.oci.DiskFolder;
import io.queztl.guests.registry.WebFile;
import io.queztl.images.tree.FileNode;
import io.queztl.images.tree.Spool;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.net.URISyntaxException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Finds what {@code COPY} and {@code ADD} name: in the context, on other disks, on the web. */
final class BuildSources implements Closeable {
    private static final String IGNORE = ".dockerignore";

    private final BuildDisks disks;

    /** Holds the contents of the context, and of the archives that ADD unpacks. */
    private final Spool spool;

    private final List<DiskFolder> opened = new ArrayList<>();
    private final Map<BuildDisks.Disk, BuildTree> trees = new HashMap<>();
    private BuildTree context = BuildTree.empty();

    BuildSources(BuildDisks disks) throws IOException {
        this.disks = disks;
        spool = disks.newSpool();
    }

    /**
     * Reads the context that a client sends, and parses the Dockerfile in it.
     *
     * @param name the Dockerfile's path
     */
    List<Instruction> receive(InputStream body, String name) throws IOException {
        context = ArchiveTree.read(body, spool);
        boolean lowerCase = name.equals("Dockerfile") && context.find(name) == null;
        String path = lowerCase ? "dockerfile" : name;
        String text = text(path);
        if (text == null) {
            throw new DockerfileException("Cannot locate specified Dockerfile: " + name);
        }
        List<Instruction> file = Dockerfile.read(text);
        if (file.isEmpty()) {
            throw new DockerfileException("the Dockerfile (%s) cannot be empty".formatted(name));
        }
        // Clients apply the rules, but always send these two files.
        String rules = text(IGNORE);
        for (String each : List.of(path, IGNORE)) {
            if (rules != null && IgnoreRules.excludes(rules, each)) {
                context.remove(each);
            }
        }
        return file;
    }

    private @Nullable String text(String path) throws IOException {
        FileNode file = context.find(path);
        if (file != null && file.size() > Dockerfile.MAX_BYTES) {
            throw Dockerfile.tooLarge(path);
        }
        byte[] bytes = context.read(path, Dockerfile.MAX_BYTES);
        if (bytes == null) {
            return null;
        }
        try {
            // As in Docker, bytes that are not UTF-8 become U+FFFD: harmless in a comment.
            return new String(
                    ByteText.bytes(UserText.decodeKeepingBytes(bytes)), StandardCharsets.UTF_8);
        } catch (UserText.EncodingException e) {
            throw new DockerfileException("%s is %s".formatted(path, e.getMessage()));
        }
    }

    /** Whether a source of ADD is not in the context. */
    static boolean isRemote(String word) {
        return word.matches("(https?|git)://.*|git@.*");
    }

    /**
     * The files of the context that a word names.
     *
     * @param unpack whether tar archives are unpacked
     */
    List<CopyStep.Source> ofContext(String word, boolean unpack) throws IOException {
        List<CopyStep.Source> all = new ArrayList<>();
        for (BuildTree.Match each : context.matching(word)) {
            InputStream tar = unpack ? ArchiveTree.openIfArchive(each.file(), spool) : null;
            CopyStep.Archive archive = tar == null ? null : () -> unpacked(tar, each.name());
            all.add(new CopyStep.Source(each.name(), each.file(), false, archive));
        }
        return all;
    }

    private BuildTree unpacked(InputStream tar, String name) {
        try {
            return ArchiveTree.read(tar, spool);
        } catch (IOException e) {
            throw new DockerfileException(
                    "the archive '%s' cannot be unpacked: %s"
                            .formatted(DockerfileException.shown(name), e.getMessage()));
        }
    }

    /** The files of another stage, or of an image, that a word names. */
    List<CopyStep.Source> ofDisk(BuildDisks.Disk disk, String word) throws IOException {
        BuildTree tree = trees.get(disk);
        if (tree == null) {
            opened.add(DiskFolder.open(disks.config(disk)));
            tree = BuildTree.of(opened.getLast());
            trees.put(disk, tree);
        }
        return tree.matching(word).stream()
                .map(each -> new CopyStep.Source(each.name(), each.file(), true, null))
                .toList();
    }

    /** A here-document, as a file. */
    static CopyStep.Source ofText(String name, String text) {
        byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
        BuildFile file = BuildFile.regular(0644, bytes.length, out -> out.write(bytes));
        return new CopyStep.Source(DiskFolder.bytes(name), file, false, null);
    }

    /** Downloads a file. */
    CopyStep.Source ofWeb(String word) throws DockerException, IOException {
        if (!word.startsWith("http") || word.endsWith(".git")) {
            throw new DockerException(
                    DockerException.NOT_IMPLEMENTED,
                    "ADD does not clone repositories; use RUN for '%s'.".formatted(word));
        }
        Path download = disks.newFile();
        URI uri;
        try {
            uri = new URI(word);
            WebFile.fetch(uri, download);
        } catch (URISyntaxException | IOException e) {
            throw DockerException.invalid("ADD failed: '%s': %s".formatted(word, e.getMessage()));
        }
        String path = String.valueOf(uri.getPath());
        BuildFile file =
                BuildFile.regular(0600, Files.size(download), out -> Files.copy(download, out));
        return new CopyStep.Source(
                DiskFolder.bytes(path.substring(path.lastIndexOf('/') + 1)), file, false, null);
    }

    @Override
    public void close() throws IOException {
        try (Spool _ = spool) {
            for (DiskFolder each : opened) {
                each.close();
            }
        }
    }
}
