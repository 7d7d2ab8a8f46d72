package io.queztl.bench;

import io.queztl.base.files.CacheFolder;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * The files of the large programs: Debian 12's packages as a folder, and as a disk with the same
 * contents.
 *
 * @param root the folder, for the host and gVisor
 */
record LargeTree(Path root) {
    /** The user that runs the items; PostgreSQL refuses root. */
    static final int USER = 1000;

    private static final DebianTree PACKAGES =
            new DebianTree(
                    "debian-large-1",
                    List.of(
                            ("apache2-utils bash busybox-static coreutils dash diffutils findutils g++"
                                            + " git golang-go grep libc-bin libh2-java libstb-dev make mawk"
                                            + " nginx-light node-typescript openjdk-17-jdk-headless"
                                            + " openjdk-17-source postgresql-15 python3 sed util-linux zlib1g-dev")
                                    .split(" ")),
                    DebianTree.Origin.DEBIAN_12);

    private static final List<String> SCRIPTS =
            List.of("run", "items", "jobs", "examples.mk", "nginx.conf", "shop.sql", "words.cc");

    private static final String DISK = "disk.img";

    /** Finds the files in the cache, or fetches and installs them. */
    static LargeTree obtain(CacheFolder cache, Consumer<String> progress)
            throws IOException, InterruptedException {
        return new LargeTree(
                PACKAGES.obtain(cache, progress, (tree, work) -> install(tree, work, progress)));
    }

    private static void install(Path tree, Path work, Consumer<String> progress)
            throws IOException, InterruptedException {
        progress.accept("setting up the packages");
        addMountPoints(tree);
        Files.write(work.resolve("setup"), GuestImage.resource("large", "setup"));
        try {
            Tool.run(HostRoot.command(tree, work, 0, 2, "/bin/bash", "/bench/setup"));
        } catch (IOException e) {
            throw new IOException(
                    "cannot set up the large programs, which needs user namespaces; --small leaves them out: "
                            + e.getMessage(),
                    e);
        }
        progress.accept("writing them to a disk");
        addDisk(tree, work);
    }

    /** Creates the folders that a guest's init mounts on. */
    static void addMountPoints(Path tree) throws IOException {
        for (String mountPoint : List.of("bench", "dev", "proc", "sys", "tmp")) {
            Files.createDirectories(tree.resolve(mountPoint));
        }
    }

    /** Puts a disk with a tree's contents into the tree. */
    static void addDisk(Path tree, Path work) throws IOException, InterruptedException {
        Path disk = work.resolve(DISK);
        String mke2fs = Tool.exists("mke2fs") ? "mke2fs" : "/sbin/mke2fs";
        Tool.run(
                List.of(
                        mke2fs,
                        "-q",
                        "-t",
                        "ext4",
                        "-O",
                        "^has_journal",
                        "-d",
                        tree.toString(),
                        disk.toString(),
                        "3G"));
        Files.move(disk, tree.resolve(DISK));
    }

    /** Fills a new folder with what the items expect in {@code /bench}, and returns it. */
    static Path writeScripts(Path folder) throws IOException, InterruptedException {
        Files.createDirectory(folder);
        for (String name : SCRIPTS) {
            Files.write(folder.resolve(name), GuestImage.resource("large", name));
        }
        GuestProgram.compileSingle(folder, "tlb");
        Files.createFile(folder.resolve("command"));
        // Under gVisor they belong to another user than the one that runs the items.
        try (Stream<Path> files = Files.walk(folder)) {
            for (Path file : files.toList()) {
                Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rwxr-xr-x"));
            }
        }
        return folder;
    }

    /** The disk, for the VMs. */
    Machine.Disk disk() {
        return new Machine.Disk(root.resolve(DISK).toString(), "raw", true);
    }
}
