package io.queztl.guests.stock;

import io.queztl.images.compress.ZstdInputStream;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.zip.GZIPInputStream;
import org.apache.commons.compress.archivers.ar.ArArchiveEntry;
import org.apache.commons.compress.archivers.ar.ArArchiveInputStream;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveInputStream;
import org.jspecify.annotations.Nullable;
import org.tukaani.xz.XZInputStream;

/**
 * A Debian package file: an ar archive whose member {@code data.tar}, compressed with xz, zstd,
 * gzip or not at all, holds the package's files (deb(5)).
 */
final class DebArchive {
    private final Path file;

    DebArchive(Path file) {
        this.file = file;
    }

    /**
     * Atomically writes to {@code target} the first regular file whose name in the package (without
     * {@code ./}) matches.
     *
     * @throws IOException if the package is damaged or has no such file
     */
    void extract(Predicate<String> filter, String what, Path target) throws IOException {
        boolean[] found = new boolean[1];
        visit((name, content) -> {
            if (filter.test(name)) {
                write(content, target);
                found[0] = true;
            }
            return !found[0];
        });
        if (!found[0]) {
            throw new IOException(file.getFileName() + " does not contain " + what);
        }
    }

    /**
     * Extracts, each atomically, the regular files for which {@code target} returns a path.
     *
     * @throws IOException if the package is damaged
     */
    void extractAll(Function<String, @Nullable Path> target) throws IOException {
        visit((name, content) -> {
            Path to = target.apply(name);
            if (to != null) {
                write(content, to);
            }
            return true;
        });
    }

    /** Receives the files of a package. */
    @FunctionalInterface
    interface Visitor {
        /**
         * Receives one regular file.
         *
         * @param name in the package, without {@code ./}
         * @param content may be left unread
         * @return whether to continue
         */
        boolean file(String name, InputStream content) throws IOException;
    }

    /**
     * Visits the regular files in archive order.
     *
     * @throws IOException if the package is damaged
     */
    void visit(Visitor visitor) throws IOException {
        try (InputStream in = new BufferedInputStream(Files.newInputStream(file), 1 << 16);
                ArArchiveInputStream ar = new ArArchiveInputStream(in)) {
            ArArchiveEntry member;
            while ((member = ar.getNextEntry()) != null) {
                if (member.getName().startsWith("data.tar")) {
                    // Not closed here: the underlying ar stream is.
                    TarArchiveInputStream tar =
                            new TarArchiveInputStream(uncompressed(member.getName(), ar));
                    TarArchiveEntry entry;
                    while ((entry = tar.getNextEntry()) != null) {
                        String name = entry.getName();
                        if (entry.isFile()
                                && name.startsWith("./")
                                && !visitor.file(name.substring(2), tar)) {
                            return;
                        }
                    }
                    return;
                }
            }
        }
        throw new IOException(file.getFileName() + " has no data.tar");
    }

    /** Decompresses a stream according to the extension of its file name. */
    static InputStream uncompressed(String name, InputStream in) throws IOException {
        return switch (name.substring(name.lastIndexOf('.') + 1)) {
            case "xz" -> new XZInputStream(in);
            case "zst" -> new ZstdInputStream(in, false);
            case "gz" -> new GZIPInputStream(in);
            case "tar", "ko" -> in;
            default -> throw new IOException("unknown compression format: " + name);
        };
    }

    private static void write(InputStream content, Path target) throws IOException {
        Path part = Files.createTempFile(target.getParent(), ".part", "");
        try {
            Files.copy(content, part, StandardCopyOption.REPLACE_EXISTING);
            Files.move(part, target, StandardCopyOption.ATOMIC_MOVE);
        } finally {
            Files.deleteIfExists(part);
        }
    }
}
