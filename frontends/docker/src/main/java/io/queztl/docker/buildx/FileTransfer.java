package io.queztl.docker.buildx;

import io.queztl.docker.copy.ArchiveTree;
import io.queztl.docker.copy.BuildTree;
import io.queztl.docker.grpc.Message;
import io.queztl.docker.grpc.OutgoingCall;
import io.queztl.images.tree.FileNode;
import io.queztl.images.tree.FileTree;
import io.queztl.images.tree.Spool;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.ProtocolException;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * Receives files by the protocol of fsutil. The client lists them all, and then sends the contents
 * that are requested, several at a time. A spool takes one file after the other, so small files are
 * collected in memory, and a large one is requested alone.
 */
final class FileTransfer {
    // Fields of Packet, and its types.
    static final int TYPE = 1;
    static final int STAT = 2;
    static final int ID = 3;
    static final int BYTES = 4;
    static final int LISTING = 0;
    static final int REQUEST = 1;
    static final int CONTENT = 2;
    static final int FINISH = 3;
    private static final int ERROR = 4;

    // Fields of Stat.
    private static final int PATH = 1;
    private static final int MODE = 2;
    private static final int SIZE = 5;
    private static final int NANOSECONDS = 6;
    private static final int LINK = 7;
    private static final int MAJOR = 8;
    private static final int MINOR = 9;
    private static final int ATTRIBUTES = 10;

    // Bits of Go's FileMode.
    private static final long FOLDER = 1L << 31;
    private static final long SYMBOLIC_LINK = 1 << 27;
    private static final long DEVICE = 1 << 26;
    private static final long FIFO = 1 << 25;
    private static final long SET_USER = 1 << 23;
    private static final long SET_GROUP = 1 << 22;
    private static final long CHARACTER_DEVICE = 1 << 21;
    private static final long STICKY = 1 << 20;

    /** The others, such as labels of SELinux, belong to the client's host. */
    private static final String KEPT_ATTRIBUTE = "security.capability";

    private static final int SMALL_BYTES = 256 << 10;
    private static final int MAX_REQUESTS = 64;

    private final OutgoingCall call;
    private final Spool spool;

    /** The small files that are on their way, by their ids. */
    private final Map<Long, Partial> requested = new HashMap<>();

    /**
     * @param id its place in the listing
     */
    private record Listed(long id, String path, FileNode node) {}

    private record Partial(Listed file, ByteArrayOutputStream bytes) {}

    FileTransfer(OutgoingCall call, Spool spool) {
        this.call = call;
        this.spool = spool;
    }

    BuildTree receive() throws IOException {
        ArchiveTree files = new ArchiveTree(spool);
        for (Listed file : list(files)) {
            boolean small = file.node.size() <= SMALL_BYTES;
            awaitSmall(small ? MAX_REQUESTS - 1 : 0);
            call.send(new Message().add(TYPE, REQUEST).add(ID, file.id));
            if (small) {
                requested.put(file.id, new Partial(file, new ByteArrayOutputStream()));
            } else {
                receiveLarge(file);
            }
        }
        awaitSmall(0);
        call.send(new Message().add(TYPE, FINISH));
        next(FINISH);
        return files.tree();
    }

    private Message next(int type) throws IOException {
        Message packet = call.next();
        if (packet.number(TYPE) == ERROR) {
            throw new IOException("the client cannot read the context: " + packet.text(BYTES));
        }
        if (packet.number(TYPE) != type) {
            throw new ProtocolException("the client sends its files out of order");
        }
        return packet;
    }

    /** Adds all files to the tree, and returns those that have content. */
    private List<Listed> list(ArchiveTree files) throws IOException {
        List<Listed> wanted = new ArrayList<>();
        long id = 0;
        for (Message packet = next(LISTING); packet.has(STAT); packet = next(LISTING), id++) {
            Message stat = packet.message(STAT);
            String path = new String(stat.bytes(PATH), StandardCharsets.ISO_8859_1);
            FileNode node = node(stat);
            if (node.kind() == FileNode.Kind.FILE && !node.target().isEmpty()) {
                files.link(path, node.target());
                continue;
            }
            files.add(path, node);
            if (node.size() > 0) {
                wanted.add(new Listed(id, path, node));
            }
        }
        return wanted;
    }

    private static FileNode node(Message stat) throws IOException {
        long mode = stat.number(MODE);
        int permissions =
                (int) mode & 0777
                        | ((mode & SET_USER) == 0 ? 0 : 04000)
                        | ((mode & SET_GROUP) == 0 ? 0 : 02000)
                        | ((mode & STICKY) == 0 ? 0 : 01000);
        FileNode.Kind kind = kind(mode);
        FileNode node =
                new FileNode(kind, permissions)
                        .changed(
                                Instant.EPOCH.plusNanos(stat.number(NANOSECONDS)).getEpochSecond(),
                                0)
                        .pointingTo(new String(stat.bytes(LINK), StandardCharsets.ISO_8859_1))
                        .device((int) stat.number(MAJOR), (int) stat.number(MINOR))
                        .holding(
                                0, kind == FileNode.Kind.FILE ? Math.max(0, stat.number(SIZE)) : 0);
        for (Message each : stat.messages(ATTRIBUTES)) {
            if (each.text(1).equals(KEPT_ATTRIBUTE)) {
                node.attributes().put(KEPT_ATTRIBUTE, each.bytes(2));
            }
        }
        return node;
    }

    /** Describes a file for the other direction, {@link FileExport}. */
    static Message stat(String path, FileNode file) {
        int permissions = file.permissions();
        long mode =
                permissions & 0777
                        | ((permissions & 04000) == 0 ? 0 : SET_USER)
                        | ((permissions & 02000) == 0 ? 0 : SET_GROUP)
                        | ((permissions & 01000) == 0 ? 0 : STICKY)
                        | switch (file.kind()) {
                            case DIRECTORY -> FOLDER;
                            case SYMBOLIC_LINK -> SYMBOLIC_LINK;
                            case CHARACTER_DEVICE -> DEVICE | CHARACTER_DEVICE;
                            case BLOCK_DEVICE -> DEVICE;
                            case FIFO -> FIFO;
                            case FILE, SOCKET -> 0;
                        };
        return new Message()
                .add(PATH, path.getBytes(StandardCharsets.ISO_8859_1))
                .add(MODE, mode)
                .add(SIZE, file.kind() == FileNode.Kind.FILE ? file.size() : 0)
                .add(NANOSECONDS, TimeUnit.SECONDS.toNanos(file.seconds()))
                .add(LINK, file.target().getBytes(StandardCharsets.ISO_8859_1))
                .add(MAJOR, file.major())
                .add(MINOR, file.minor());
    }

    private static FileNode.Kind kind(long mode) {
        if ((mode & FOLDER) != 0) {
            return FileNode.Kind.DIRECTORY;
        } else if ((mode & SYMBOLIC_LINK) != 0) {
            return FileNode.Kind.SYMBOLIC_LINK;
        } else if ((mode & CHARACTER_DEVICE) != 0) {
            return FileNode.Kind.CHARACTER_DEVICE;
        } else if ((mode & DEVICE) != 0) {
            return FileNode.Kind.BLOCK_DEVICE;
        }
        return (mode & FIFO) != 0 ? FileNode.Kind.FIFO : FileNode.Kind.FILE;
    }

    /** Receives content until at most so many small files are left. An empty piece ends a file. */
    private void awaitSmall(int left) throws IOException {
        while (requested.size() > left) {
            Message packet = next(CONTENT);
            Partial partial = requested.get(packet.number(ID));
            if (partial == null) {
                throw new ProtocolException("the client sends a file that was not requested");
            }
            byte[] piece = packet.bytes(BYTES);
            partial.bytes.writeBytes(piece);
            if (piece.length == 0 || partial.bytes.size() > partial.file.node.size()) {
                requested.remove(partial.file.id);
                store(partial.file, new ByteArrayInputStream(partial.bytes.toByteArray()));
            }
        }
    }

    private void receiveLarge(Listed file) throws IOException {
        store(
                file,
                new PieceStream(() -> {
                    byte[] piece = next(CONTENT).bytes(BYTES);
                    return piece.length == 0 ? null : piece;
                }));
    }

    private void store(Listed file, InputStream content) throws IOException {
        long size = file.node.size();
        try {
            file.node.holding(spool.add(content, size), size);
            if (content.read() >= 0) {
                throw new IOException("it has grown meanwhile");
            }
        } catch (IOException e) {
            // A client that may not read a file sends it as empty.
            throw new IOException(
                    "cannot copy '%s' from the context (%s); check that it is readable and does not change, or list it in .dockerignore"
                            .formatted(FileTree.shown(file.path), e.getMessage()),
                    e);
        }
    }
}
