package io.queztl.store.transfer;

import static io.queztl.store.transfer.TreeMessage.BLOCK;

import io.queztl.linux.FileStatus;
import io.queztl.linux.HostFile;
import io.queztl.linux.HostFolder;
import io.queztl.linux.LinuxException;
import io.queztl.store.transfer.TreeMessage.Kind;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Map;

/** Sends single files to a {@link TreeReceiver}, without their holes. */
public final class FileSender {
    private static final long NANOS = 1_000_000_000;

    /** The latest time that fits a message; a guest can set any. */
    private static final long MAX_SECONDS = Long.MAX_VALUE / NANOS - 1;

    private FileSender() {}

    /**
     * Sends a regular file with its permissions, modification time and extended attributes.
     *
     * @param name its path at the receiver, in ASCII
     */
    public static void send(Path file, String name, TreeSink out) throws IOException {
        try (HostFolder folder = HostFolder.ofFile(bytes(file));
                HostFolder.Entry entry = folder.findOpenable();
                HostFolder.OpenFile open = entry.open(0)) {
            FileStatus status = open.status();
            TreeMessage.of(Kind.FILE, name, status.size(), 0).send(out);
            sendData(open.data().withMapOf(file.toString()), status.size(), out);
            sendStatus(name, status, entry.userAttributes(), out);
        } catch (LinuxException e) {
            throw new IOException("cannot read %s: %s".formatted(file, e.getMessage()), e);
        }
    }

    static byte[] bytes(Path path) {
        return path.toString().getBytes(StandardCharsets.UTF_8);
    }

    static void sendData(HostFile file, long size, TreeSink out) throws IOException {
        FileBlocks.read(file, size, (index, data) -> sendBlock(index, data, out));
    }

    static void sendBlock(long index, ByteBuffer data, TreeSink out) throws IOException {
        new TreeMessage(Kind.DATA, "", index * BLOCK, 0, data).send(out);
    }

    static void sendStatus(
            String path, FileStatus status, Map<String, String> attributes, TreeSink out)
            throws IOException {
        for (Map.Entry<String, String> attribute : attributes.entrySet()) {
            TreeMessage.of(Kind.ATTRIBUTE, attribute.getKey(), attribute.getValue()).send(out);
        }
        long seconds = Math.clamp(status.modified(), -MAX_SECONDS, MAX_SECONDS);
        long modified = seconds * NANOS + status.modifiedNanos();
        TreeMessage.of(Kind.STATUS, path, status.mode(), modified).send(out);
    }
}
