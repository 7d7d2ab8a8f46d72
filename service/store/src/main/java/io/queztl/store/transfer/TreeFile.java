package io.queztl.store.transfer;

import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** A folder in one file: the messages of a {@link TreeSender}, each after its length. */
public final class TreeFile {
    private static final int MAX_MESSAGE = 1 << 17;

    private TreeFile() {}

    /** Packs a folder that does not change meanwhile. */
    public static void write(Path folder, Path file) throws IOException {
        try (TreeSender tree = new TreeSender(folder);
                DataOutputStream out =
                        new DataOutputStream(
                                new BufferedOutputStream(Files.newOutputStream(file)))) {
            tree.round(message -> {
                out.writeInt(message.length);
                out.write(message);
            });
            out.writeInt(0);
        }
    }

    /** Unpacks a file. */
    public static void read(Path file, TreeReceiver target) throws IOException {
        try (DataInputStream in =
                new DataInputStream(
                        new BufferedInputStream(Files.newInputStream(file), MAX_MESSAGE))) {
            for (int length = in.readInt(); length != 0; length = in.readInt()) {
                if (length < 0 || length > MAX_MESSAGE) {
                    throw new IOException(file + " is damaged");
                }
                byte[] message = new byte[length];
                in.readFully(message);
                target.receive(message);
            }
        }
    }
}
