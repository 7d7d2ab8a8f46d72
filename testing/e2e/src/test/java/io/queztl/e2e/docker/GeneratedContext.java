package io.queztl.e2e.docker;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import java.util.zip.GZIPOutputStream;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveInputStream;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;
import org.apache.commons.compress.archivers.tar.TarConstants;

/** The context of a {@link GeneratedDockerfile}: fixed names with random modes and contents. */
final class GeneratedContext {
    /** The values of {@code --chmod}. For each, MODE.tar is plain.tar with that mode throughout. */
    static final List<String> CHMODS = List.of("755", "0600", "640");

    private static final List<String> FILES =
            List.of(
                    "a.txt",
                    "b.txt",
                    "c.log",
                    "with space",
                    ".hidden",
                    "fake.tar",
                    "dir/one",
                    "dir/two.txt",
                    "dir/sub/three.txt",
                    "dir/sub/deep/four",
                    "other/one",
                    "other/sub/five.log");
    private static final List<String> FOLDERS =
            List.of("dir", "dir/sub", "dir/sub/deep", "dir/empty", "other", "other/sub", "users");
    private static final int[] FILE_MODES = {0644, 0644, 0600, 0755, 0444, 0640};
    private static final int[] FOLDER_MODES = {0755, 0755, 0700, 0750, 0775, 01777};
    private static final List<String> IGNORED =
            List.of(
                    "Dockerfile",
                    ".dockerignore",
                    "*.log",
                    "**/*.log",
                    "dir/sub/deep",
                    "Docker*",
                    ".*",
                    "!.hidden",
                    "!Dockerfile",
                    "# a.txt");

    private GeneratedContext() {}

    /**
     * @param setUserId whether a file has that bit
     */
    static void write(Path root, Random random, boolean setUserId) throws IOException {
        for (String name : FOLDERS) {
            Path folder = Files.createDirectories(root.resolve(name));
            mode(folder, name.equals("users") ? 0755 : pick(FOLDER_MODES, random));
        }
        for (String name : FILES) {
            mode(
                    Files.writeString(root.resolve(name), name + random.nextInt()),
                    pick(FILE_MODES, random));
        }
        Files.writeString(
                root.resolve("users/passwd"),
                "root:x:0:0::/root:/bin/sh\napp:x:1001:1002::/home/app:/bin/sh\n");
        Files.writeString(root.resolve("users/group"), "root:x:0:\napp:x:1002:\nstaff:x:50:\n");
        Files.createSymbolicLink(root.resolve("to-file"), Path.of("a.txt"));
        Files.createSymbolicLink(root.resolve("to-dir"), Path.of("dir/sub"));
        Files.createSymbolicLink(root.resolve("dir/relative"), Path.of("sub"));
        Files.createSymbolicLink(root.resolve("dir/absolute"), Path.of("/srv/linked"));
        Files.createLink(root.resolve("dir/same"), root.resolve("dir/one"));
        if (setUserId) {
            mode(root.resolve("dir/one"), 04755);
        }
        archive(root, random);
        try (OutputStream out =
                new GZIPOutputStream(Files.newOutputStream(root.resolve("packed.tgz")))) {
            Files.copy(root.resolve("plain.tar"), out);
        }
        for (String mode : CHMODS) {
            archiveWithMode(root, mode);
        }
        if (random.nextInt(3) == 0) {
            StringBuilder rules = new StringBuilder();
            for (int i = random.nextInt(4); i >= 0; i--) {
                rules.append(IGNORED.get(random.nextInt(IGNORED.size()))).append('\n');
            }
            Files.writeString(root.resolve(".dockerignore"), rules);
        }
    }

    private static int pick(int[] values, Random random) {
        return values[random.nextInt(values.length)];
    }

    private static void mode(Path file, int mode) throws IOException {
        Files.setAttribute(file, "unix:mode", mode);
    }

    private static void archiveWithMode(Path root, String mode) throws IOException {
        try (TarArchiveInputStream in =
                        new TarArchiveInputStream(Files.newInputStream(root.resolve("plain.tar")));
                TarArchiveOutputStream out =
                        new TarArchiveOutputStream(
                                Files.newOutputStream(root.resolve(mode + ".tar")))) {
            for (TarArchiveEntry e = new TarArchiveEntry("implied/");
                    e != null;
                    e = in.getNextEntry()) {
                e.setMode(Integer.parseInt(mode, 8));
                out.putArchiveEntry(e);
                out.write(e.getSize() == 0 ? new byte[0] : in.readAllBytes());
                out.closeArchiveEntry();
            }
        }
    }

    /** Writes plain.tar, and the same files into the folder unpacked. */
    private static void archive(Path root, Random random) throws IOException {
        Path unpacked = root.resolve("unpacked");
        mode(Files.createDirectories(unpacked.resolve("implied")), 0755);
        OutputStream out = Files.newOutputStream(root.resolve("plain.tar"));
        try (TarArchiveOutputStream tar = new TarArchiveOutputStream(out)) {
            for (String name : List.of("sub/", "sub/packed", "implied/inner", "top", "pointer")) {
                boolean link = name.equals("pointer");
                TarArchiveEntry entry =
                        link
                                ? new TarArchiveEntry(name, TarConstants.LF_SYMLINK)
                                : new TarArchiveEntry(name);
                boolean file = !link && !entry.isDirectory();
                byte[] bytes = (file ? name : "").getBytes(StandardCharsets.UTF_8);
                entry.setLinkName(link ? "top" : "");
                entry.setMode(link ? 0777 : pick(file ? FILE_MODES : FOLDER_MODES, random));
                entry.setIds(random.nextInt(3) * 7, random.nextInt(3) * 9);
                entry.setSize(bytes.length);
                tar.putArchiveEntry(entry);
                tar.write(bytes);
                tar.closeArchiveEntry();
                Path copy = unpacked.resolve(name);
                if (link) {
                    Files.createSymbolicLink(copy, Path.of("top"));
                } else {
                    mode(
                            file ? Files.write(copy, bytes) : Files.createDirectory(copy),
                            entry.getMode());
                }
            }
        }
    }
}
