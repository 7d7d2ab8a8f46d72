package io.queztl.docker.build;

import io.queztl.base.files.FileTrees;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostProgram;
import io.queztl.base.process.ProcessGuard;
import io.queztl.docker.dockerfile.IgnoreRules;
import io.queztl.guests.registry.WebSettings;
import java.io.BufferedOutputStream;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.net.URISyntaxException;
import java.net.URL;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFileAttributes;
import java.nio.file.attribute.PosixFilePermission;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;
import org.apache.commons.compress.archivers.tar.TarConstants;
import org.jspecify.annotations.Nullable;

/**
 * A build context in a Git repository, written {@code URL#REF:FOLDER}. The host's git fetches it,
 * with the user's credentials.
 */
record GitContext(String repository, String ref, String folder) {
    private static final Pattern URL =
            Pattern.compile(
                    "((?:git://|ssh://|git@|github\\.com/)[^#]+|https?://[^#]+\\.git)(?:#([^:]*)(?::(.*))?)?");
    private static final int MESSAGE_BYTES = 1000;
    private static final int LIMIT_MINUTES = 60;

    /** Returns null if a URL does not name a repository. */
    static @Nullable GitContext parse(String url) {
        Matcher m = URL.matcher(url);
        if (!m.matches()) {
            return null;
        }
        String ref = Objects.requireNonNullElse(m.group(2), "");
        return new GitContext(
                m.group(1).replaceFirst("^github\\.com/", "https://$0"),
                ref.isEmpty() ? "HEAD" : ref,
                Objects.requireNonNullElse(m.group(3), ""));
    }

    /**
     * Writes the files, with those of submodules, as a tar archive. The checkout is made beside it.
     */
    void fetch(Path archive, long maxBytes, Home home) throws IOException, InterruptedException {
        if (HostProgram.find("git", home) == null) {
            throw new IOException("git is not installed");
        }
        Path checkout = Files.createDirectory(Path.of(archive + ".checkout")).toRealPath();
        try {
            git(checkout, maxBytes, home, "init", "-q");
            git(checkout, maxBytes, home, "remote", "add", "--", "origin", repository);
            git(checkout, maxBytes, home, "fetch", "-q", "--depth=1", "--", "origin", ref);
            git(checkout, maxBytes, home, "checkout", "-q", "FETCH_HEAD");
            git(
                    checkout,
                    maxBytes,
                    home,
                    "submodule",
                    "-q",
                    "update",
                    "--init",
                    "--recursive",
                    "--depth=1");
            Path top = checkout.resolve(String.join("/", IgnoreRules.names(folder)));
            if (!Files.isDirectory(top) || !top.toRealPath().startsWith(checkout)) {
                throw new IOException("the repository has no folder '%s'".formatted(folder));
            }
            try (TarArchiveOutputStream tar =
                    new TarArchiveOutputStream(
                            new BufferedOutputStream(Files.newOutputStream(archive)), "UTF-8")) {
                tar.setLongFileMode(TarArchiveOutputStream.LONGFILE_POSIX);
                tar.setBigNumberMode(TarArchiveOutputStream.BIGNUMBER_POSIX);
                pack(top, "", tar);
            }
        } finally {
            FileTrees.deleteQuietly(checkout);
        }
    }

    private void git(Path checkout, long maxBytes, Home home, String... arguments)
            throws IOException, InterruptedException {
        List<String> command =
                new ArrayList<>(
                        List.of(
                                "git",
                                "-c",
                                "core.hooksPath=/dev/null",
                                "-c",
                                "core.autocrlf=false"));
        command.addAll(List.of(arguments));
        Path log = Path.of(checkout + ".log");
        ProcessBuilder builder =
                HostProgram.builder(command, home)
                        .directory(checkout.toFile())
                        .redirectErrorStream(true)
                        .redirectOutput(log.toFile());
        Map<String, String> environment = builder.environment();
        // A daemon that a Git hook has started has variables that name the user's own repository.
        environment.keySet().removeIf(name -> name.matches("GIT_(?!SSH|SSL|ASKPASS|CONFIG_).*"));
        environment.put("GIT_TERMINAL_PROMPT", "0");
        // A submodule must not name a local path or a helper program.
        environment.put("GIT_ALLOW_PROTOCOL", "https:http:git:ssh");
        Path bundle = Path.of(checkout + ".pem");
        if (new WebSettings(home).passOn(environment, bundle, server())) {
            environment.putIfAbsent("GIT_SSL_CAINFO", bundle.toString());
        }
        Process process = builder.start();
        try (ProcessGuard _ = new ProcessGuard(process, "git", checkout.resolve(".."))) {
            process.getOutputStream().close();
            long deadline = System.nanoTime() + TimeUnit.MINUTES.toNanos(LIMIT_MINUTES);
            for (boolean ended = false; !ended; ) {
                ended = process.waitFor(1, TimeUnit.SECONDS);
                if (size(checkout.toFile()) > maxBytes) {
                    throw new IOException(
                            "the checkout is larger than the limit of %d MiB"
                                    .formatted(maxBytes >> 20));
                }
                if (System.nanoTime() - deadline > 0) {
                    throw new IOException(
                            "git %s did not finish in %d minutes"
                                    .formatted(arguments[0], LIMIT_MINUTES));
                }
            }
            if (process.exitValue() != 0) {
                try (InputStream in = Files.newInputStream(log)) {
                    String message =
                            new String(in.readNBytes(MESSAGE_BYTES), StandardCharsets.UTF_8);
                    throw new IOException(
                            "git %s failed (%s)"
                                    .formatted(
                                            arguments[0],
                                            message.replaceAll("\\p{Cntrl}+", " ").strip()));
                }
            }
        }
    }

    /** The bytes below a file, which git may be changing. */
    private static long size(File file) {
        if (Files.isSymbolicLink(file.toPath())) {
            return 0;
        }
        File[] children = file.listFiles();
        return children == null
                ? file.length()
                : Stream.of(children).mapToLong(GitContext::size).sum();
    }

    /** The repository's server; null unless it is reached by HTTPS. */
    private @Nullable URI server() {
        try {
            URI uri = new URI(repository);
            return "https".equals(uri.getScheme()) && uri.getHost() != null ? uri : null;
        } catch (URISyntaxException e) {
            return null;
        }
    }

    /** Modes are Git's, whatever the umask is. */
    private static void pack(Path folder, String prefix, TarArchiveOutputStream tar)
            throws IOException {
        List<Path> files;
        try (Stream<Path> all = Files.list(folder)) {
            files = all.filter(file -> !file.endsWith(".git")).sorted().toList();
        }
        for (Path file : files) {
            PosixFileAttributes status =
                    Files.readAttributes(
                            file, PosixFileAttributes.class, LinkOption.NOFOLLOW_LINKS);
            String name = prefix + file.getFileName() + (status.isDirectory() ? "/" : "");
            TarArchiveEntry entry;
            if (status.isSymbolicLink()) {
                entry = new TarArchiveEntry(name, TarConstants.LF_SYMLINK);
                entry.setLinkName(Files.readSymbolicLink(file).toString());
                entry.setMode(0777);
            } else {
                entry = new TarArchiveEntry(name);
                entry.setSize(status.isRegularFile() ? status.size() : 0);
                entry.setMode(
                        status.permissions().contains(PosixFilePermission.OWNER_EXECUTE)
                                ? 0755
                                : 0644);
            }
            tar.putArchiveEntry(entry);
            if (status.isRegularFile()) {
                Files.copy(file, tar);
            }
            tar.closeArchiveEntry();
            if (status.isDirectory()) {
                pack(file, name, tar);
            }
        }
    }
}
