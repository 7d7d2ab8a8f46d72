package io.queztl.docker.build;

import io.queztl.images.disk.ImageFormat;
import io.queztl.vmm.config.DiskConfig;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.channels.Channels;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/**
 * The disk by which a {@link BuildVm} receives each step: its script, and then its tar archives.
 * The host rewrites it between steps, when the guest has it closed and so has none of it cached.
 */
final class StepFiles {
    /** The alignment of an archive, and the unit in which the guest reads. */
    private static final int BLOCK = 1 << 16;

    /** The file is sparse. */
    private static final long LEAST_BYTES = 4L << 30;

    /** Where the archives begin, and so the limit of a script. */
    private static final int SCRIPT_BYTES = 64 << 20;

    private final Path file;
    private final long capacity;

    /** Makes an empty file a disk with room for at least these archives. */
    StepFiles(Path file, List<Path> archives) throws IOException {
        this.file = file;
        capacity = Math.max(LEAST_BYTES, bytes(archives));
        write(new byte[0], List.of());
    }

    /** Two sectors of zeros end an archive; some programs leave them out. */
    private static long blocks(Path archive) throws IOException {
        return Math.ceilDiv(Files.size(archive) + 1024, BLOCK);
    }

    private static long bytes(List<Path> archives) throws IOException {
        long bytes = SCRIPT_BYTES;
        for (Path each : archives) {
            bytes += blocks(each) * BLOCK;
        }
        return bytes;
    }

    boolean holds(List<Path> archives) throws IOException {
        return bytes(archives) <= capacity;
    }

    DiskConfig config() {
        return new DiskConfig(file.toString(), ImageFormat.RAW, true, "step", false, false, false);
    }

    /** The lines of a script that unpack archives. */
    static String unpacking(List<Path> archives) throws IOException {
        StringBuilder lines = new StringBuilder();
        long start = SCRIPT_BYTES / BLOCK;
        for (Path each : archives) {
            lines.append("unpack " + start + " " + blocks(each) + " || refuse 'files for /'\n");
            start += blocks(each);
        }
        return lines.toString();
    }

    /** Replaces the content. */
    void write(byte[] script, List<Path> archives) throws IOException {
        if (script.length > SCRIPT_BYTES) {
            throw new IOException("the step's command and variables exceed 64 MiB");
        }
        try (RandomAccessFile disk = new RandomAccessFile(file.toFile(), "rw")) {
            disk.setLength(0);
            disk.setLength(capacity);
            disk.write(script);
            long start = SCRIPT_BYTES;
            for (Path each : archives) {
                long _ =
                        Files.copy(
                                each, Channels.newOutputStream(disk.getChannel().position(start)));
                start += blocks(each) * BLOCK;
            }
        }
    }

    void delete() throws IOException {
        Files.deleteIfExists(file);
    }
}
