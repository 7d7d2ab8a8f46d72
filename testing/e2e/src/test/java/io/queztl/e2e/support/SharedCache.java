package io.queztl.e2e.support;

import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.Home;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.stream.Stream;

/**
 * Gives a test that has a cache of its own the files of its JVM's, as hard links: what the test
 * deletes stays there.
 */
public final class SharedCache {
    private static final CacheFolder JVMS = CacheFolder.of(new Home(System.getenv()));

    private SharedCache() {}

    /**
     * Shares a folder of the cache, such as a kernel.
     *
     * @param cacheHome the test's {@code XDG_CACHE_HOME}
     */
    public static void folder(String name, Path cacheHome) throws IOException {
        linkTree(JVMS.folder(name), cacheHome.resolve("queztl").resolve(name));
    }

    /** Shares this build's translations, and its booted guests that belong to no image. */
    public static void warmStarts(Path cacheHome) throws IOException {
        Path checksum = Launcher.ROOT.resolve("target/dist/.checksum");
        String build = Files.getLastModifiedTime(checksum).toString();
        try (DirectoryStream<Path> entries =
                Files.newDirectoryStream(JVMS.folder("warm"), "[0-9a-f]*")) {
            for (Path entry : entries) {
                Path copy = cacheHome.resolve("queztl/warm").resolve(entry.getFileName());
                try {
                    String key = Files.readString(entry.resolve("made-of"));
                    if (key.contains(build) && !key.startsWith("needs ")) {
                        linkTree(entry, copy);
                    }
                } catch (IOException | UncheckedIOException e) {
                    // Another process has evicted it.
                    FileTrees.deleteQuietly(copy);
                }
            }
        }
    }

    static void linkTree(Path from, Path to) throws IOException {
        try (Stream<Path> files = Files.walk(from)) {
            for (Path file : files.toList()) {
                Path copy = to.resolve(from.relativize(file).toString());
                if (Files.isDirectory(file)) {
                    Files.createDirectories(copy);
                } else {
                    link(file, copy);
                }
            }
        }
    }

    private static void link(Path file, Path copy) throws IOException {
        try {
            Files.createLink(copy, file);
        } catch (IOException | UnsupportedOperationException e) {
            // Another file system.
            Files.copy(file, copy, StandardCopyOption.COPY_ATTRIBUTES);
        }
    }
}
