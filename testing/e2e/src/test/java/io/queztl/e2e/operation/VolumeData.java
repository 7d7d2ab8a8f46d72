package io.queztl.e2e.operation;

import io.queztl.e2e.support.Tool;
import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Map;

/**
 * A value of a {@link Volume} as bytes: its number on many lines, in the file {@code value}. On a
 * disk, the file fills one sector and is overwritten in place, so the host needs no mount. A folder
 * also has a file that never changes, so that backups share data.
 */
final class VolumeData {
    /** What {@link #read} returns for data that is missing, or that no write has made. */
    static final long BROKEN = -1;

    private static final int FILE_BYTES = 40_000;
    private static final int SECTOR_BYTES = 512;

    private static final int BLOCK_BYTES = 4096;

    private VolumeData() {}

    private static byte[] bytes(long value, boolean disk) {
        int size = disk ? SECTOR_BYTES : FILE_BYTES;
        return Arrays.copyOf((value + "\n").repeat(size).getBytes(StandardCharsets.US_ASCII), size);
    }

    private static Path folder(Host host, String volume) {
        return host.reach("data/queztl/volumes/" + volume + "/_data");
    }

    /** Writes a value durably, as a program of the host. */
    static void write(Host host, String volume, boolean disk, long value) throws IOException {
        Path folder = folder(host, volume);
        if (disk) {
            overwrite(folder.resolve("disk.raw"), bytes(value, true));
            return;
        }
        if (!Files.exists(folder.resolve("constant"))) {
            replace(folder.resolve("constant"), bytes(0, false));
        }
        replace(folder.resolve("value"), bytes(value, false));
    }

    private static void overwrite(Path disk, byte[] bytes) throws IOException {
        if (debugfs(disk, "-c", "bmap value 0").isEmpty()) {
            Path source = Files.write(Files.createTempFile("value", ""), bytes);
            debugfs(disk, "-w", "write " + source + " value");
            Files.delete(source);
        }
        try (FileChannel file = FileChannel.open(disk, StandardOpenOption.WRITE)) {
            file.write(ByteBuffer.wrap(bytes), place(disk));
            file.force(true);
        }
    }

    /** Returns where a disk has the content of the file. */
    private static long place(Path disk) throws IOException {
        String block = debugfs(disk, "-c", "bmap value 0");
        if (!block.matches("[1-9]\\d*")) {
            throw new NoSuchFileException(disk + "/value");
        }
        return Long.parseLong(block) * BLOCK_BYTES;
    }

    private static String debugfs(Path disk, String mode, String request) throws IOException {
        ProcessBuilder command =
                new ProcessBuilder("debugfs", mode, "-R", request, disk.toString());
        try {
            return Tool.result(command).out().strip();
        } catch (InterruptedException e) {
            throw new InterruptedIOException();
        }
    }

    private static void replace(Path file, byte[] bytes) throws IOException {
        Path draft = file.resolveSibling("new");
        Files.deleteIfExists(draft);
        Files.write(draft, bytes, StandardOpenOption.CREATE_NEW, StandardOpenOption.SYNC);
        Files.move(draft, file, StandardCopyOption.ATOMIC_MOVE);
        try (FileChannel folder = FileChannel.open(file.getParent())) {
            folder.force(true);
        }
    }

    /** Lets a Linux guest write a new value durably, and records what its reply promises. */
    static void writeInGuest(Session session, Vm vm, String tag, Volume volume)
            throws IOException, InterruptedException {
        int value = session.model.number();
        volume.writing(value);
        Object body = Map.of("command", List.of("sh", "-c", script(tag, volume.disk, value)));
        Reply reply = session.ask(vm.role(), "POST", vm.path() + "/exec", body);
        if (reply.ok() && reply.text("status").equals("0")) {
            volume.written(value, Instant.now());
            session.outcomes.add(volume.name + " = " + value);
        } else {
            session.outcomes.add(reply.text("errors").strip());
        }
    }

    private static String script(String tag, boolean disk, long value) {
        return disk
                ? "yes %d | head -c %d | dd of=/%s/value conv=notrunc,fsync"
                        .formatted(value, SECTOR_BYTES, tag)
                : ("cd /%s && yes %d | head -c %d | dd of=new conv=fsync"
                                + " && mv new value && sync .")
                        .formatted(tag, value, FILE_BYTES);
    }

    /** Returns the value that a volume of a host has. */
    static long read(Host host, String volume, boolean disk) {
        Path folder = folder(host, volume);
        try (InputStream in = Files.newInputStream(folder.resolve(disk ? "disk.raw" : "value"))) {
            in.skipNBytes(disk ? place(folder.resolve("disk.raw")) : 0);
            byte[] found = in.readNBytes(disk ? SECTOR_BYTES : 2 * FILE_BYTES);
            long value =
                    Long.parseLong(new String(found, StandardCharsets.US_ASCII).split("\n", 2)[0]);
            boolean whole =
                    Arrays.equals(found, bytes(value, disk))
                            && (disk
                                    || Arrays.equals(
                                            Files.readAllBytes(folder.resolve("constant")),
                                            bytes(0, false)));
            return whole ? value : BROKEN;
        } catch (IOException | NumberFormatException e) {
            return BROKEN;
        }
    }
}
