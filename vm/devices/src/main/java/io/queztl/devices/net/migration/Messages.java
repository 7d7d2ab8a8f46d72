package io.queztl.devices.net.migration;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;

/** Encodes messages as {@link DataOutputStream} does; a list follows its length. */
final class Messages {
    /** Writes one message. */
    @FunctionalInterface
    interface Writer {
        void write(DataOutputStream out) throws IOException;
    }

    /** Writes one element of a list. */
    @FunctionalInterface
    interface ElementWriter<T> {
        void write(T element) throws IOException;
    }

    /** Reads a message or an element. */
    @FunctionalInterface
    interface Reader<T> {
        T read(DataInputStream in) throws IOException;
    }

    private Messages() {}

    static byte[] encode(Writer writer) {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try {
            writer.write(new DataOutputStream(bytes));
        } catch (IOException e) {
            throw new UncheckedIOException(e); // only a string of more than 64 KiB
        }
        return bytes.toByteArray();
    }

    /**
     * Decodes a whole message, which may be hostile.
     *
     * @throws IOException if it is invalid
     */
    static <T> T decode(byte[] message, Reader<T> reader) throws IOException {
        DataInputStream in = new DataInputStream(new ByteArrayInputStream(message));
        T value;
        try {
            value = reader.read(in);
        } catch (EOFException e) {
            throw new IOException("a network message is truncated", e);
        } catch (IllegalArgumentException e) {
            throw new IOException("a network message is invalid (%s)".formatted(e.getMessage()), e);
        }
        if (in.available() > 0) {
            throw new IOException("a network message is too long");
        }
        return value;
    }

    static <T> void writeList(DataOutputStream out, Collection<T> list, ElementWriter<T> writer)
            throws IOException {
        out.writeInt(list.size());
        for (T element : list) {
            writer.write(element);
        }
    }

    /** Allocates no more than the message holds, whatever length it claims. */
    static <T> List<T> readList(DataInputStream in, Reader<T> reader) throws IOException {
        List<T> list = new ArrayList<>();
        for (long left = Integer.toUnsignedLong(in.readInt()); left > 0; left--) {
            list.add(reader.read(in));
        }
        return list;
    }
}
