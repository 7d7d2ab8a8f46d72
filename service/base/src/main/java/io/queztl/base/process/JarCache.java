package io.queztl.base.process;

import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.FileTrees;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileVisitOption;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.HexFormat;
import java.util.List;
import java.util.stream.Stream;
import java.util.zip.Adler32;
import java.util.zip.CRC32;
import java.util.zip.Deflater;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;

/**
 * Files that a JVM needs in another form than a class path has them: class folders as jars, because
 * the AOT cache accepts no folders, and resources as plain files. Each has a folder in the cache
 * whose time is that of its last use; the file's own time must not change, since the JVM checks it.
 */
final class JarCache {
    private static final Duration MAX_UNUSED = Duration.ofDays(30);

    private final CacheFolder cache;

    private interface Content {
        void writeTo(OutputStream out) throws IOException;
    }

    JarCache(CacheFolder cache) {
        this.cache = cache;
    }

    /** Returns a jar unchanged, and for a class folder a jar with its present content. */
    Path asJar(Path location) throws IOException {
        if (!Files.isDirectory(location)) {
            return location;
        }
        List<Path> files;
        try (Stream<Path> all =
                Files.find(
                        location,
                        Integer.MAX_VALUE,
                        (file, about) -> about.isRegularFile(),
                        FileVisitOption.FOLLOW_LINKS)) {
            files = all.sorted().toList();
        }
        return stored(fingerprint("", files), "classes.jar", out -> pack(location, files, out));
    }

    /** Returns a file with these bytes. */
    Path asFile(String name, byte[] bytes) throws IOException {
        return stored(checksum(bytes), name, out -> out.write(bytes));
    }

    /** A name that changes with the text, and with the path, size or time of any of the files. */
    static String fingerprint(String text, List<Path> files) throws IOException {
        StringBuilder all = new StringBuilder(text);
        for (Path file : files) {
            BasicFileAttributes about = Files.readAttributes(file, BasicFileAttributes.class);
            all.append('\n').append(file).append(' ').append(about.size());
            all.append(' ').append(about.lastModifiedTime().toMillis());
        }
        return checksum(all.toString().getBytes(StandardCharsets.UTF_8));
    }

    private static String checksum(byte[] bytes) {
        CRC32 high = new CRC32();
        Adler32 low = new Adler32();
        high.update(bytes);
        low.update(bytes);
        return HexFormat.of().toHexDigits(high.getValue() << 32 | low.getValue());
    }

    private static void pack(Path folder, List<Path> files, OutputStream out) throws IOException {
        try (ZipOutputStream jar = new ZipOutputStream(out)) {
            jar.setLevel(Deflater.BEST_SPEED);
            for (Path file : files) {
                jar.putNextEntry(new ZipEntry(folder.relativize(file).toString()));
                Files.copy(file, jar);
            }
        }
    }

    private Path stored(String key, String name, Content content) throws IOException {
        Path root = cache.folder("jars");
        Path folder = root.resolve(key);
        Path file = folder.resolve(name);
        if (Files.isRegularFile(file)) {
            Files.setLastModifiedTime(folder, FileTime.from(Instant.now()));
            return file;
        }
        removeUnused(root);
        Path draft = Files.createTempDirectory(root, ".new");
        try {
            try (OutputStream out =
                    new BufferedOutputStream(Files.newOutputStream(draft.resolve(name)))) {
                content.writeTo(out);
            }
            try (FileChannel written = FileChannel.open(draft.resolve(name))) {
                written.force(true);
            }
            Files.move(draft, folder, StandardCopyOption.ATOMIC_MOVE);
        } catch (IOException e) {
            // The rename fails if another process has stored the same file first.
            if (!Files.isRegularFile(file)) {
                throw e;
            }
        } finally {
            FileTrees.deleteQuietly(draft);
        }
        return file;
    }

    private static void removeUnused(Path root) throws IOException {
        long oldest = Instant.now().minus(MAX_UNUSED).toEpochMilli();
        try (Stream<Path> folders = Files.list(root)) {
            folders.filter(each -> each.toFile().lastModified() < oldest)
                    .forEach(FileTrees::deleteQuietly);
        }
    }
}
