package io.queztl.guests.mirror;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.queztl.api.spec.Digest;
import io.queztl.base.files.Home;
import io.queztl.guests.Resource;
import io.queztl.guests.openpgp.Keyring;
import io.queztl.guests.registry.WebDownload;
import io.queztl.linux.Reasons;
import java.io.BufferedInputStream;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.DateTimeException;
import java.time.Instant;
import java.time.ZonedDateTime;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.Stream;
import java.util.zip.GZIPInputStream;
import org.tukaani.xz.XZInputStream;

/**
 * The verified files of one {@link Repository}. A signature covers {@code InRelease}, which has the
 * SHA-256 of each package index, which has that of each package. Nothing is parsed or unpacked
 * before it is verified. Messages of failures are clauses.
 */
final class SignedSuite {
    private static final long MAX_FILE_BYTES = 1L << 30;
    private static final int MAX_RELEASE_BYTES = 1 << 20;
    private static final Path HOST_KEYS = Path.of("/etc/apt/trusted.gpg.d");

    private final Repository repository;
    private final Home home;
    private final Path work;
    private final Consumer<String> progress;
    private final Stanza release;

    /**
     * Fetches and verifies {@code InRelease}.
     *
     * @param work a folder for downloads
     */
    SignedSuite(Repository repository, Home home, Path work, Consumer<String> progress)
            throws IOException {
        this.repository = repository;
        this.home = home;
        this.work = work;
        this.progress = progress;
        URI url = url(repository.folder() + "InRelease");
        Keyring keys = keys();
        String text = keys.signedText(document(url));
        if (text == null) {
            throw new IOException(
                    "%s has no valid signature by %s"
                            .formatted(
                                    url,
                                    repository.signedBy().isEmpty()
                                            ? "Debian's archive keys"
                                            : "the keys of its Signed-By"));
        }
        release = Stanza.all(text).stream().findFirst().orElse(Stanza.EMPTY);
        // The same keys sign other suites, and have signed older versions of this one.
        if (!repository.isFlat()
                && !List.of(release.get("Codename"), release.get("Suite"))
                        .contains(repository.suite())) {
            throw new IOException(url + " is the index of another suite");
        }
        String until = release.get("Valid-Until");
        if (repository.checksExpiry() && !until.isEmpty() && isPast(until)) {
            throw new IOException("%s expired on %s".formatted(url, until));
        }
    }

    private static boolean isPast(String date) throws IOException {
        try {
            return ZonedDateTime.parse(
                            date.replace("UTC", "GMT").replaceAll(" +", " "),
                            DateTimeFormatter.RFC_1123_DATE_TIME)
                    .toInstant()
                    .isBefore(Instant.now());
        } catch (DateTimeException e) {
            throw new IOException("the index has the invalid date " + date, e);
        }
    }

    private Keyring keys() throws IOException {
        Keyring keys = new Keyring();
        String named = repository.signedBy();
        if (named.startsWith("-----BEGIN")) {
            // A field writes an empty line as a dot.
            keys.add(named.replace("\n.\n", "\n\n").getBytes(UTF_8));
            return keys;
        }
        List<Path> files = new ArrayList<>();
        if (!named.isEmpty()) {
            Stream.of(named.split("[\\s,]+")).map(Path::of).forEach(files::add);
        } else if (Files.isDirectory(HOST_KEYS)) {
            try (Stream<Path> all = Files.list(HOST_KEYS)) {
                all.filter(file -> file.toString().matches(".*\\.(gpg|asc)")).forEach(files::add);
            }
        }
        // Sources that were written for Debian name a keyring that other hosts lack.
        boolean lacksKeyring =
                files.removeIf(file ->
                        file.toString().matches(".*/debian-archive-keyring\\.(gpg|pgp)")
                                && Files.notExists(file));
        if (named.isEmpty() || lacksKeyring) {
            keys.add(Resource.read(SignedSuite.class, "debian-keys.asc"));
        }
        for (Path file : files) {
            try {
                keys.add(Files.readAllBytes(file));
            } catch (IOException e) {
                String reason = Files.exists(file) ? Reasons.of(e) : "no such file";
                String problem = "cannot read the keyring %s (%s)".formatted(file, reason);
                if (!named.isEmpty()) {
                    throw new IOException(problem, e);
                }
                progress.accept(problem);
            }
        }
        return keys;
    }

    /** Whether its packages are taken only if no other suite has them, as with backports. */
    boolean isLastResort() {
        return release.get("NotAutomatic").equals("yes");
    }

    /** Downloads the package indexes, and passes on each entry. */
    void readPackages(Consumer<Stanza> receiver) throws IOException {
        if (repository.isFlat()) {
            readIndex("Packages", receiver);
        }
        for (String component : repository.components()) {
            readIndex(
                    "%s/binary-%s/Packages".formatted(component, Repository.ARCHITECTURE),
                    receiver);
        }
    }

    private void readIndex(String name, Consumer<Stanza> receiver) throws IOException {
        List<String> sums = release.list("SHA256");
        for (String extension : List.of(".xz", ".gz", "")) {
            // Each line has a sum, a size and a name.
            int at = sums.indexOf(name + extension);
            if (at % 3 != 2) {
                continue;
            }
            Path file = downloadIndex(name + extension, sums.get(at - 1), sums.get(at - 2));
            try (InputStream raw = new BufferedInputStream(Files.newInputStream(file));
                    InputStream in =
                            switch (extension) {
                                case ".xz" -> new XZInputStream(raw);
                                case ".gz" -> new GZIPInputStream(raw);
                                default -> raw;
                            }) {
                BufferedReader lines = new BufferedReader(new InputStreamReader(in, UTF_8));
                for (Stanza each; (each = Stanza.next(lines)) != null; ) {
                    receiver.accept(each);
                }
            }
            Files.delete(file);
            return;
        }
        throw new IOException("%s has no index %s".formatted(repository, name));
    }

    /** Prefers the name by hash, which stays valid while a mirror is updated. */
    private Path downloadIndex(String name, String size, String sum) throws IOException {
        String path = repository.folder() + name;
        if (release.get("Acquire-By-Hash").equals("yes")) {
            String folder = path.substring(0, path.lastIndexOf('/') + 1);
            try {
                return download(folder + "by-hash/SHA256/" + sum, size, sum);
            } catch (IOException e) {
                // Partial mirrors do not copy those names.
            }
        }
        return download(path, size, sum);
    }

    /**
     * Downloads a file that a verified index lists.
     *
     * @param path below the mirror's root
     * @param size in bytes, and {@code sum} its SHA-256, as the index has them
     */
    Path download(String path, String size, String sum) throws IOException {
        URI url = url(path);
        if (!size.matches("[0-9]{1,10}") || Long.parseLong(size) > MAX_FILE_BYTES) {
            throw new IOException("the index lists %s with no size up to 1 GiB".formatted(url));
        }
        long bytes = Long.parseLong(size);
        Path file = Files.createTempFile(work, "", "-" + path.substring(path.lastIndexOf('/') + 1));
        if (!url.getScheme().equals("file")) {
            try (WebDownload web = new WebDownload(home, this::report)) {
                // The slack lets the check below report a file that is a little too long.
                web.resume(url, file, bytes + (1 << 20));
            }
        } else if (Files.size(local(url)) == bytes) {
            Files.copy(local(url), file, StandardCopyOption.REPLACE_EXISTING);
        }
        if (Files.size(file) != bytes
                || !Digest.ofFile(file, Digest.start()).equals("sha256:" + sum)) {
            Files.delete(file);
            throw new IOException(url + " does not match the checksum in the signed index");
        }
        return file;
    }

    /** Leaves out the first line of a download, which the caller has announced. */
    private void report(String line) {
        if (!line.startsWith("downloading: 0 ")) {
            progress.accept(line);
        }
    }

    private byte[] document(URI url) throws IOException {
        if (url.getScheme().equals("file")) {
            try (InputStream in = Files.newInputStream(local(url))) {
                return in.readNBytes(MAX_RELEASE_BYTES);
            }
        }
        try (WebDownload web = new WebDownload(home, progress)) {
            return web.document(url);
        }
    }

    private static Path local(URI url) throws IOException {
        Path file = Path.of(url.getPath());
        if (!Files.isRegularFile(file)) {
            throw new IOException("there is no file " + file);
        }
        return file;
    }

    private URI url(String path) throws IOException {
        String root = repository.uri().replaceFirst("/*$", "/");
        if (!root.matches("https?://[^/@]+/.*|file:/.*")) {
            throw new IOException(
                    "without apt-get, a mirror must be an http, https or file URL without a password");
        }
        String name = path.replaceFirst("^\\./", "");
        if (!name.matches("[\\w.+~/:-]+") || List.of(name.split("/")).contains("..")) {
            throw new IOException(repository + " has an invalid file name");
        }
        try {
            // Some servers take a plus for a space.
            URI url = URI.create(root + name.replace("+", "%2B"));
            if (url.getHost() != null || url.getScheme().equals("file")) {
                return url;
            }
        } catch (IllegalArgumentException e) {
            // Reported below.
        }
        throw new IOException("the mirror's URL is invalid: " + root);
    }
}
