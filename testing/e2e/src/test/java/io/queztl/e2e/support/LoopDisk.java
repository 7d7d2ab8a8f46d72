package io.queztl.e2e.support;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** An ext4 file system in a file, on a loop device. It needs root. */
public record LoopDisk(Path file, Path mount) implements AutoCloseable {
    /** Makes and mounts an empty one. */
    public static LoopDisk create(Path file, Path mount) throws Exception {
        Tool.run("truncate", "-s", "4G", file.toString());
        Tool.run(Tool.find("mkfs.ext4").toString(), "-q", "-J", "size=8", file.toString());
        return open(file, mount);
    }

    /** Mounts one, which replays its journal. */
    public static LoopDisk open(Path file, Path mount) throws Exception {
        Files.createDirectories(mount);
        Tool.run("mount", "-o", "loop,discard,noatime", file.toString(), mount.toString());
        return new LoopDisk(file, mount);
    }

    /**
     * Copies what has reached the device, without what the kernel still has in memory: the state
     * after a power cut. The copy is repeated until the device saw no write during it.
     */
    public void copyTo(Path target) throws Exception {
        String device = Tool.run("findmnt", "-n", "-o", "SOURCE", "-M", mount.toString()).strip();
        Path counters = Path.of("/sys/block").resolve(Path.of(device).getFileName() + "/stat");
        String before;
        do {
            before = writes(counters);
            Tool.run("cp", "--sparse=always", file.toString(), target.toString());
        } while (!before.endsWith(" 0") || !before.equals(writes(counters)));
    }

    /** Completed writes and discards, then requests in flight (Linux, block/stat.rst). */
    private static String writes(Path counters) throws IOException {
        List<String> fields = List.of(Files.readString(counters).strip().split(" +"));
        return fields.get(4) + " " + fields.get(11) + " " + fields.get(8);
    }

    @Override
    public void close() throws IOException {
        try {
            Tool.run("umount", "-l", mount.toString());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
