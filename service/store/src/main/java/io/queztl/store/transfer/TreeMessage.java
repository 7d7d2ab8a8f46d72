package io.queztl.store.transfer;

import java.io.IOException;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;

/**
 * One change to a folder tree ({@code docs/formats/transfer.md}). All kinds share one layout: kind
 * [1], two numbers [8 each], the length of the path [2], the path, and data up to the end.
 *
 * @param path relative to the tree, one byte per character; empty for its root
 * @param first see {@link Kind}
 * @param second see {@link Kind}
 * @param data see {@link Kind}
 */
public record TreeMessage(Kind kind, String path, long first, long second, ByteBuffer data) {
    /** The most file data in one message, and the unit in which changes are found. */
    static final int BLOCK = 32 << 10;

    /** The length of the longest message. */
    static final int MAX_BYTES = 64 << 10;

    private static final int HEADER = 19;

    /** The kinds of change. A kind's position is its number in the format. */
    public enum Kind {
        /** Deletes a path and all below it. */
        REMOVE,
        /** Creates an empty folder in place of what has the path. */
        FOLDER,
        /** Creates a file of {@code first} zeros in place of what has the path, and opens it. */
        FILE,
        /** Opens an existing file, and sets its length to {@code first}. */
        REOPEN,
        /** Writes the data at {@code first} of the open file. */
        DATA,
        /** Clears {@code second} bytes at {@code first} of the open file. */
        ZEROS,
        /** Creates a symbolic link; the data is its target. */
        SYMBOLIC_LINK,
        /** Creates a hard link; the data is the path of the existing file. */
        HARD_LINK,
        /** An extended attribute for the next {@link #STATUS}; the path is its name. */
        ATTRIBUTE,
        /**
         * Closes the open file, and sets a path's extended attributes, permissions ({@code first})
         * and modification time ({@code second}, in nanoseconds since 1970).
         */
        STATUS;

        private static final Kind[] ALL = values();
    }

    /** Returns one without data. */
    public static TreeMessage of(Kind kind, String path, long first, long second) {
        return new TreeMessage(kind, path, first, second, ByteBuffer.allocate(0));
    }

    static TreeMessage of(Kind kind, String path, String text) {
        return new TreeMessage(kind, path, 0, 0, StandardCharsets.ISO_8859_1.encode(text));
    }

    /** Returns the data, one character per byte. */
    public String text() {
        return StandardCharsets.ISO_8859_1.decode(data.duplicate()).toString();
    }

    /** Encodes and sends it. */
    public void send(TreeSink out) throws IOException {
        int length = HEADER + path.length() + data.remaining();
        if (length > MAX_BYTES) {
            throw new IOException("the extended attribute %s is too long".formatted(path));
        }
        ByteBuffer bytes = ByteBuffer.allocate(length);
        bytes.put((byte) kind.ordinal()).putLong(first).putLong(second);
        bytes.putShort((short) path.length()).put(path.getBytes(StandardCharsets.ISO_8859_1));
        out.send(bytes.put(data.duplicate()).array());
    }

    /** Decodes one, which keeps the array for its data. */
    public static TreeMessage decode(byte[] message) throws IOException {
        ByteBuffer bytes = ByteBuffer.wrap(message);
        try {
            int kind = Byte.toUnsignedInt(bytes.get());
            long first = bytes.getLong();
            long second = bytes.getLong();
            byte[] path = new byte[Short.toUnsignedInt(bytes.getShort())];
            bytes.get(path);
            if (kind >= Kind.ALL.length || message.length > MAX_BYTES) {
                throw new IOException("a message of the file transfer is invalid");
            }
            String text = new String(path, StandardCharsets.ISO_8859_1);
            return new TreeMessage(Kind.ALL[kind], text, first, second, bytes.slice());
        } catch (BufferUnderflowException e) {
            throw new IOException("a message of the file transfer is truncated", e);
        }
    }
}
