package io.queztl.guests.stock;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.Map;

/** Packages in a folder, from where the host's apt takes them. */
public final class DebRepository {
    private final Path folder;
    private final StringBuilder index = new StringBuilder();

    /**
     * @param folder where the packages and a file of apt's sources are to be
     */
    public DebRepository(Path folder) {
        this.folder = folder;
    }

    /**
     * Adds a package.
     *
     * @param depends as the package's field has it
     * @param compression and {@code files} as {@link DebFile#write} takes them
     */
    public void publish(String name, String depends, String compression, Map<String, byte[]> files)
            throws IOException {
        Path packages = Files.createDirectories(folder.resolve("repository"));
        String file = name + ".deb";
        Path deb = DebFile.write(packages.resolve(file), compression, files);
        index.append(
                """
                Package: %s
                Version: 1.0
                Architecture: amd64
                Maintainer: nobody
                Depends: %s
                Filename: ./%s
                Size: %d
                SHA256: %s
                Description: test

                """
                        .formatted(name, depends, file, Files.size(deb), sum(deb)));
    }

    private static String sum(Path file) throws IOException {
        try {
            byte[] sum = MessageDigest.getInstance("SHA-256").digest(Files.readAllBytes(file));
            return HexFormat.of().formatHex(sum);
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException(e);
        }
    }

    /** What {@code QUEZTL_APT_SOURCES} has to name for these packages. */
    public Path sources() throws IOException {
        Path packages = Files.createDirectories(folder.resolve("repository"));
        Files.writeString(packages.resolve("Packages"), index);
        return Files.writeString(
                folder.resolve("test.list"), "deb [trusted=yes] file:%s ./\n".formatted(packages));
    }
}
