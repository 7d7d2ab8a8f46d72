package io.queztl.docker.buildx;

import io.queztl.docker.grpc.GrpcClient;
import io.queztl.docker.grpc.Message;
import io.queztl.docker.grpc.OutgoingCall;
import io.queztl.guests.oci.DiskFolder;
import io.queztl.images.ext4.Ext4Reader;
import io.queztl.images.tree.FileNode;
import io.queztl.vmm.config.DiskConfig;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.function.Supplier;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;

/** Sends the result of a build to its client, for {@code --output}. */
final class FileExport {
    private static final String METHOD = "moby.filesync.v1.FileSend/DiffCopy";
    private static final int PIECE_BYTES = 1 << 16;

    private final OutgoingCall call;

    /** By the folder that each goes to; that of a single one is empty. */
    private final Map<String, DiskFolder> disks = new TreeMap<>();

    /** The contents of the files that were listed; a file's id is its place. */
    private final List<Ext4Reader.Content> listed = new ArrayList<>();

    private FileExport(OutgoingCall call) {
        this.call = call;
    }

    /** Begins the call for the output with an index. */
    static OutgoingCall begin(GrpcClient session, int output) {
        return session.call(
                METHOD,
                List.of(Map.entry("buildkit-attachable-exporter-id", String.valueOf(output))));
    }

    /** Waits until the client has written everything. */
    static void end(OutgoingCall call) throws IOException {
        call.endRequests();
        while (call.receive() != null) {
            // Nothing follows but the status.
        }
    }

    /** The content of the one file that a call sends. */
    static OutputStream file(OutgoingCall call) {
        return pieces(call, bytes -> new Message().add(1, bytes));
    }

    /**
     * Sends the files of some disks.
     *
     * @param folders the name of the folder for each; empty for a single one
     * @param archive as one tar archive; else by the protocol of {@link FileTransfer}
     */
    static void send(Map<String, DiskConfig> folders, boolean archive, OutgoingCall call)
            throws IOException {
        FileExport export = new FileExport(call);
        try {
            for (Map.Entry<String, DiskConfig> each : folders.entrySet()) {
                export.disks.put(each.getKey(), DiskFolder.open(each.getValue()));
            }
            if (archive) {
                export.sendArchive();
            } else {
                export.sendFolder();
            }
        } finally {
            for (DiskFolder each : export.disks.values()) {
                each.close();
            }
        }
    }

    /**
     * @param visitors makes one for each disk
     */
    private void visit(Supplier<Ext4Reader.Visitor> visitors) throws IOException {
        for (Map.Entry<String, DiskFolder> each : disks.entrySet()) {
            String name = each.getKey();
            Ext4Reader.Visitor visitor = visitors.get();
            if (!name.isEmpty()) {
                visitor.visit(name, each.getValue().root(), DiskFolder.ROOT, _ -> {});
            }
            visit(each.getValue(), name.isEmpty() ? "" : name + "/", DiskFolder.ROOT, visitor);
        }
    }

    /**
     * Visits the files in the order of their paths, without the folders that only a guest needs.
     */
    private static void visit(
            DiskFolder disk, String prefix, long folder, Ext4Reader.Visitor visitor)
            throws IOException {
        disk.list(
                folder,
                (name, file, inode, content) -> {
                    String path = prefix + name;
                    boolean isFolder = file.kind() == FileNode.Kind.DIRECTORY;
                    if (isFolder && file.seconds() == DiskFolder.ADDED_SECONDS) {
                        boolean[] shown = {false};
                        visit(
                                disk,
                                path + "/",
                                inode,
                                (below, child, childInode, bytes) -> {
                                    if (!shown[0]) {
                                        shown[0] = true;
                                        visitor.visit(path, file, inode, content);
                                    }
                                    visitor.visit(below, child, childInode, bytes);
                                });
                    } else if (file.kind() != FileNode.Kind.SOCKET) {
                        visitor.visit(path, file, inode, content);
                        if (isFolder) {
                            visit(disk, path + "/", inode, visitor);
                        }
                    }
                });
    }

    private static OutputStream pieces(OutgoingCall call, Function<byte[], Message> message) {
        return new BufferedOutputStream(
                new OutputStream() {
                    @Override
                    public void write(int b) throws IOException {
                        write(new byte[] {(byte) b}, 0, 1);
                    }

                    @Override
                    public void write(byte[] bytes, int start, int length) throws IOException {
                        for (int at = start; at < start + length; at += PIECE_BYTES) {
                            call.send(
                                    message.apply(
                                            Arrays.copyOfRange(
                                                    bytes,
                                                    at,
                                                    Math.min(at + PIECE_BYTES, start + length))));
                        }
                    }
                },
                PIECE_BYTES);
    }

    private void sendArchive() throws IOException {
        try (TarArchiveOutputStream tar = DiskFolder.archive(file(call))) {
            visit(() -> {
                Map<Long, String> names = new HashMap<>();
                return (path, file, inode, content) ->
                        DiskFolder.write(
                                DiskFolder.entry(path, file, names.putIfAbsent(inode, path)),
                                file,
                                content,
                                tar);
            });
        }
    }

    private static Message packet(int type) {
        return new Message().add(FileTransfer.TYPE, type);
    }

    private void sendFolder() throws IOException {
        visit(() ->
                (path, file, _, content) -> {
                    listed.add(content);
                    call.send(
                            packet(FileTransfer.LISTING)
                                    .add(FileTransfer.STAT, FileTransfer.stat(path, file)));
                });
        call.send(packet(FileTransfer.LISTING));
        for (Message packet = call.next();
                packet.number(FileTransfer.TYPE) != FileTransfer.FINISH;
                packet = call.next()) {
            long id = packet.number(FileTransfer.ID);
            if (packet.number(FileTransfer.TYPE) != FileTransfer.REQUEST
                    || id < 0
                    || id >= listed.size()) {
                throw new IOException(
                        "the client cannot write the output: " + packet.text(FileTransfer.BYTES));
            }
            try (OutputStream out =
                    pieces(
                            call,
                            bytes ->
                                    packet(FileTransfer.CONTENT)
                                            .add(FileTransfer.ID, id)
                                            .add(FileTransfer.BYTES, bytes))) {
                listed.get((int) id).copy(out);
            }
            call.send(packet(FileTransfer.CONTENT).add(FileTransfer.ID, id));
        }
        call.send(packet(FileTransfer.FINISH));
    }
}
