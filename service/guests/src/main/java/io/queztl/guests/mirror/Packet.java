package io.queztl.guests.mirror;

import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;

/**
 * An OpenPGP packet (RFC 9580, 4.2). Damaged input causes an {@link IllegalArgumentException} or a
 * {@link BufferUnderflowException}.
 */
record Packet(int type, ByteBuffer body) {
    static final int SIGNATURE = 2, KEY = 6, SUBKEY = 14;

    /** Returns the packets in all blocks of ASCII armor (6.2) among some lines. */
    static List<Packet> ofArmor(List<String> lines) {
        List<Packet> packets = new ArrayList<>();
        StringBuilder block = null;
        for (String line : lines) {
            if (line.startsWith("-----BEGIN PGP ")) {
                block = new StringBuilder();
            } else if (block != null && line.startsWith("-----END PGP ")) {
                packets.addAll(of(Base64.getDecoder().decode(block.toString())));
                block = null;
            } else if (block != null && !line.contains(":") && !line.startsWith("=")) {
                block.append(line.strip());
            }
        }
        return packets;
    }

    /** Splits binary data into packets. */
    static List<Packet> of(byte[] bytes) {
        ByteBuffer in = ByteBuffer.wrap(bytes);
        List<Packet> packets = new ArrayList<>();
        while (in.hasRemaining()) {
            int header = in.get() & 0xff;
            if (header < 0x80) {
                throw new IllegalArgumentException("not an OpenPGP packet");
            }
            boolean legacy = header < 0xc0;
            int length = legacy ? legacyLength(header, in) : length(in);
            int type = legacy ? header >> 2 & 0xf : header & 0x3f;
            packets.add(new Packet(type, ByteBuffer.wrap(take(in, length))));
        }
        return packets;
    }

    private static int legacyLength(int header, ByteBuffer in) {
        return switch (header & 3) {
            case 0 -> in.get() & 0xff;
            case 1 -> in.getChar();
            case 2 -> in.getInt();
            default -> in.remaining();
        };
    }

    private static int length(ByteBuffer in) {
        int first = in.get() & 0xff;
        if (first < 192) {
            return first;
        }
        if (first < 224) {
            return ((first - 192) << 8) + (in.get() & 0xff) + 192;
        }
        if (first < 255) {
            throw new IllegalArgumentException("keys and signatures have no partial lengths");
        }
        return in.getInt();
    }

    /** Reads some bytes. */
    static byte[] take(ByteBuffer in, int count) {
        if (count < 0 || count > in.remaining()) {
            throw new BufferUnderflowException();
        }
        byte[] bytes = new byte[count];
        in.get(bytes);
        return bytes;
    }

    /** Reads a multiprecision integer (3.2), big-endian. */
    static byte[] integer(ByteBuffer in) {
        return take(in, (in.getChar() + 7) / 8);
    }
}
