package io.queztl.guests.openpgp;

import java.io.ByteArrayOutputStream;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;

/**
 * An OpenPGP packet (RFC 9580, 4.2). Damaged input causes an {@link IllegalArgumentException} or a
 * {@link BufferUnderflowException}.
 */
record Packet(int type, ByteBuffer body) {
    static final int SIGNATURE = 2, KEY = 6, TRUST = 12, USER_ID = 13, SUBKEY = 14;

    /** The only version of keys and signatures that is accepted. */
    static final int VERSION = 4;

    /** Returns a view of the body that is at its start. */
    @Override
    public ByteBuffer body() {
        return body.duplicate();
    }

    /** Returns the packets of a file, binary or armored. */
    static List<Packet> ofFile(byte[] file) {
        String text = new String(file, StandardCharsets.ISO_8859_1);
        return text.contains("-----BEGIN PGP ")
                ? ofArmor(text.lines().map(String::strip).toList())
                : of(file);
    }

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
            int length = legacy ? legacyLength(header, in) : length(in, false);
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

    /** Reads the length of a packet, or of a subpacket (5.2.3.7), which cannot be partial. */
    static int length(ByteBuffer in, boolean subpacket) {
        int first = in.get() & 0xff;
        if (first < 192) {
            return first;
        }
        if (first < (subpacket ? 255 : 224)) {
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

    static byte[] joined(byte[]... parts) {
        ByteArrayOutputStream all = new ByteArrayOutputStream();
        for (byte[] part : parts) {
            all.writeBytes(part);
        }
        return all.toByteArray();
    }
}
