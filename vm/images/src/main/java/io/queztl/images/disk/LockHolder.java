package io.queztl.images.disk;

import io.queztl.linux.OwnProcess;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * The process that has taken an image's lock, as it notes itself on the image. Ceph needs 30 s to
 * notice that a client has died; a process on the same host can tell at once.
 *
 * @param address the lock's owner as Ceph names it, so that an outdated note is recognized
 * @param scope identifies where {@code pid} can be looked up: boot, PID namespace and user
 * @param started when the process started, in ticks since the boot
 */
record LockHolder(String address, String host, String scope, long pid, long started) {
    private static final Pattern NOTE =
            Pattern.compile(
                    "(1 ([!-~]+) ([!-~]+) ([!-~]+) ([0-9]{1,18}) ([0-9]{1,18})) ([0-9a-f]{8})");

    /** The index of {@code starttime} in {@code /proc/PID/stat}, counted from the state. */
    private static final int START_TIME = 19;

    /** Describes this process. */
    static LockHolder self(String address) throws IOException {
        long pid = OwnProcess.pid();
        String host = read("sys/kernel/hostname").replaceAll("[^!-~]", "?");
        return new LockHolder(address, host.isEmpty() ? "?" : host, ownScope(), pid, startOf(pid));
    }

    /** Reads a note; null if it is missing, damaged or of another version. */
    static @Nullable LockHolder parse(String note) {
        Matcher m = NOTE.matcher(note);
        return m.matches() && checksum(m.group(1)).equals(m.group(7))
                ? new LockHolder(
                        m.group(2),
                        m.group(3),
                        m.group(4),
                        Long.parseLong(m.group(5)),
                        Long.parseLong(m.group(6)))
                : null;
    }

    String note() {
        String fields =
                String.join(
                        " ", "1", address, host, scope, Long.toString(pid), Long.toString(started));
        return fields + " " + checksum(fields);
    }

    private static String checksum(String fields) {
        CRC32C crc = new CRC32C();
        crc.update(fields.getBytes(StandardCharsets.US_ASCII));
        return "%08x".formatted(crc.getValue());
    }

    /** Whether this process can tell if the holder runs. */
    boolean isLocal() throws IOException {
        return scope.equals(ownScope());
    }

    /** Whether the holder is certain to have ended. */
    boolean hasEnded() throws IOException {
        return isLocal() && startOf(pid) != started;
    }

    boolean isThisProcess() throws IOException {
        return equals(self(address));
    }

    private static String ownScope() throws IOException {
        return read("sys/kernel/random/boot_id")
                + "/"
                + Files.readSymbolicLink(Path.of("/proc/self/ns/pid"))
                + "/"
                + Files.getAttribute(Path.of("/proc/self"), "unix:uid");
    }

    /** Returns when a process started; -1 if it has ended. */
    private static long startOf(long pid) throws IOException {
        String stat;
        try {
            stat = read(pid + "/stat");
        } catch (NoSuchFileException e) {
            return -1;
        }
        String[] fields = stat.substring(stat.lastIndexOf(')') + 2).split(" ");
        return fields[0].equals("Z") ? -1 : Long.parseLong(fields[START_TIME]);
    }

    private static String read(String file) throws IOException {
        return Files.readString(Path.of("/proc", file), StandardCharsets.ISO_8859_1).strip();
    }

    @Override
    public String toString() {
        return "process " + pid + " on " + host;
    }
}
