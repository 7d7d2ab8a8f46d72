package io.queztl.docker.build;

import io.queztl.api.request.Limit;
import io.queztl.api.spec.Digest;
import io.queztl.api.spec.UserText;
import io.queztl.base.files.Home;
import io.queztl.docker.copy.ArchiveTree;
import io.queztl.docker.copy.BuildFile;
import io.queztl.docker.copy.BuildTree;
import io.queztl.docker.copy.CopyStep;
import io.queztl.docker.copy.Selection;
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
import io.queztl.vmm.config.DiskConfig;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.URI;
import java.net.URISyntaxException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.DigestOutputStream;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Finds what {@code COPY} and {@code ADD} name: in the context, on other disks, on the web. */
public final class BuildSources implements Closeable {
    /** The name of the file that leaves files out of a context. */
    public static final String IGNORE = ".dockerignore";

    private final BuildDisks disks;
    private final Home home;

    /** Holds the contents of the context, and of the archives that ADD unpacks. */
    private final Spool spool;

    private final List<DiskFolder> opened = new ArrayList<>();
    private final Map<DiskConfig, BuildTree> trees = new HashMap<>();
    private final Map<String, Path> downloads = new HashMap<>();
    private BuildContext context = _ -> BuildTree.empty();

    /**
     * Where an instruction finds its files.
     *
     * @param disk whether that is a stage or an image, whose files keep their owners
     */
    record Origin(BuildContext files, boolean disk) {
        /** Stands in for a stage or an image whose files are not needed yet: every path exists. */
        static final Origin UNOPENED = new Origin(_ -> BuildTree.empty(), true);

        /** The files that a path with wildcards names. */
        List<CopyStep.Source> find(String pattern) throws IOException {
            return files.tree(pattern).matching(equals(UNOPENED) ? "" : pattern).stream()
                    .map(each -> new CopyStep.Source(each.name(), each.file(), disk, null))
                    .toList();
        }

        /** The same as one folder, in which the files have their paths; none if there are none. */
        List<CopyStep.Source> findWithParents(String pattern) throws IOException {
            if (equals(UNOPENED)) {
                return find(pattern);
            }
            BuildFile folder = Selection.withParents(files.tree(pattern), pattern);
            return folder == null
                    ? List.of()
                    : List.of(new CopyStep.Source("", folder, disk, null));
        }
    }

    /** Begins with an empty context. */
    public BuildSources(BuildDisks disks, Home home) throws IOException {
        this.home = home;
        this.disks = disks;
        spool = disks.newSpool();
    }

    /**
     * Reads the context that a client sends, and parses the Dockerfile in it.
     *
     * @param name the Dockerfile's path
     */
    public List<Instruction> receive(InputStream body, String name) throws IOException {
        return use(ArchiveTree.read(body, spool), name);
    }

    /**
     * Fetches a context: a Git repository, an archive or a lone Dockerfile. Returns the parsed
     * Dockerfile.
     */
    public List<Instruction> fetch(String url, String name)
            throws IOException, InterruptedException {
        Path download = disks.newFile();
        GitContext git = GitContext.parse(url);
        long maxBytes = (long) Limit.REMOTE_CONTEXT_MEBIBYTES.value() << 20;
        try {
            if (git == null) {
                WebFile.fetchForUser(url, download, maxBytes, home);
            } else {
                git.fetch(download, maxBytes, home);
            }
        } catch (IOException e) {
            throw new DockerfileException(
                    "cannot fetch the build context: %s.".formatted(e.getMessage()));
        }
        if (git == null && !ArchiveTree.isArchive(Files.newInputStream(download))) {
            return dockerfile(BuildTree.of("Dockerfile", downloaded(download)), "Dockerfile");
        }
        BuildTree tree = ArchiveTree.read(Files.newInputStream(download), spool);
        String rules = text(tree, IGNORE);
        List<Instruction> file = use(tree, name);
        if (rules != null) { // no client has applied them
            BuildTree kept = Selection.without(tree, rules);
            context = _ -> kept;
        }
        return file;
    }

    private List<Instruction> use(BuildTree tree, String name) throws IOException {
        context = _ -> tree;
        boolean lowerCase = name.equals("Dockerfile") && tree.find(name) == null;
        String path = lowerCase && tree.find("dockerfile") != null ? "dockerfile" : name;
        List<Instruction> file = dockerfile(tree, path);
        // Clients apply the rules, but always send these two files.
        String rules = text(tree, IGNORE);
        for (String each : List.of(path, IGNORE)) {
            if (rules != null && IgnoreRules.excludes(rules, each)) {
                tree.remove(each);
            }
        }
        return file;
    }

    /** Sets a context whose files are fetched as they are needed. */
    public void context(BuildContext files) {
        context = files;
    }

    Origin context() {
        return new Origin(context, false);
    }

    /** Whether the context has a file. */
    public boolean has(String path) throws IOException {
        return context.tree(path).find(path) != null;
    }

    /** Holds the contents of all files that come from the client. */
    public Spool spool() {
        return spool;
    }

    /** Parses a Dockerfile among the files of the client. */
    public static List<Instruction> dockerfile(BuildTree tree, String path) throws IOException {
        String text = text(tree, path);
        if (text == null) {
            throw new DockerfileException("Cannot locate specified Dockerfile: " + path);
        }
        List<Instruction> file = Dockerfile.read(text);
        if (file.isEmpty()) {
            throw new DockerfileException("the Dockerfile (%s) cannot be empty".formatted(path));
        }
        return file;
    }

    /** The text of a Dockerfile or a {@code .dockerignore}; null if it does not exist. */
    public static @Nullable String text(BuildTree tree, String path) throws IOException {
        FileNode file = tree.find(path);
        if (file != null && file.size() > Dockerfile.MAX_BYTES) {
            throw Dockerfile.tooLarge(path);
        }
        byte[] bytes = tree.read(path, Dockerfile.MAX_BYTES);
        if (bytes == null) {
            return null;
        }
        try {
            return UserText.decode(bytes);
        } catch (UserText.EncodingException e) {
            throw new DockerfileException("%s is %s".formatted(path, e.getMessage()));
        }
    }

    /** Whether a source of ADD is not in the context. */
    static boolean isRemote(String word) {
        return word.matches("(https?|git)://.*|git@.*");
    }

    /** A file of the client as {@code ADD} takes it: a tar archive is unpacked. */
    CopyStep.Source unpacking(CopyStep.Source source) {
        InputStream tar = ArchiveTree.openIfArchive(source.file(), spool);
        return tar == null
                ? source
                : new CopyStep.Source(
                        source.name(), source.file(), false, () -> unpacked(tar, source.name()));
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

    /** The files of another stage, or of an image. */
    Origin ofDisk(DiskConfig disk) throws IOException {
        if (!trees.containsKey(disk)) {
            opened.add(DiskFolder.open(disk));
            trees.put(disk, BuildTree.of(opened.getLast()));
        }
        BuildTree tree = Objects.requireNonNull(trees.get(disk));
        return new Origin(_ -> tree, true);
    }

    /** A here-document, as a file. */
    static CopyStep.Source ofText(String name, String text) {
        byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
        BuildFile file = BuildFile.regular(0644, bytes.length, out -> out.write(bytes));
        return new CopyStep.Source(DiskFolder.bytes(name), file, false, null);
    }

    /**
     * Downloads a file, once in a build.
     *
     * @param checksum the digest that it must have; empty for any
     */
    CopyStep.Source ofWeb(String word, String checksum) throws DockerException, IOException {
        if (!word.startsWith("http") || word.endsWith(".git")) {
            throw new DockerException(
                    DockerException.NOT_IMPLEMENTED,
                    "ADD does not clone repositories; use RUN for '%s'.".formatted(word));
        }
        Path download = downloads.get(word);
        URI uri;
        try {
            uri = new URI(word);
            if (download == null) {
                download = disks.newFile();
                WebFile.fetch(uri, download, (long) Limit.DOWNLOAD_MEBIBYTES.value() << 20, home);
                downloads.put(word, download);
            }
        } catch (URISyntaxException | IOException e) {
            String reason =
                    e instanceof URISyntaxException syntax ? syntax.getReason() : e.getMessage();
            throw DockerException.invalid(
                    "ADD failed: '%s': %s".formatted(WebFile.withoutLogin(word), reason));
        }
        if (!checksum.isEmpty()) {
            verify(download, checksum);
        }
        String path = String.valueOf(uri.getPath());

        return new CopyStep.Source(
                DiskFolder.bytes(path.substring(path.lastIndexOf('/') + 1)),
                downloaded(download),
                false,
                null);
    }

    private static BuildFile downloaded(Path file) throws IOException {
        return BuildFile.regular(0600, Files.size(file), out -> Files.copy(file, out));
    }

    private static void verify(Path download, String checksum) throws IOException {
        MessageDigest sum = Digest.start(checksum);
        Files.copy(download, new DigestOutputStream(OutputStream.nullOutputStream(), sum));
        String actual = Digest.end(sum);
        if (!actual.equals(checksum)) {
            throw new DockerfileException(
                    "digest mismatch: the download has %s, not %s".formatted(actual, checksum));
        }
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
