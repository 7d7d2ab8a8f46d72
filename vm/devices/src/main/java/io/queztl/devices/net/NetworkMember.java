package io.queztl.devices.net;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Locale;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * A VM in a {@link NamedNetwork}, as it says of itself: in a frame with an EtherType that is free
 * for local experiments (IEEE 802, 9.2.4), which no guest can send there.
 *
 * @param address that no other has
 * @param names by which the others find it, in small letters; its own name first
 */
public record NetworkMember(int address, List<String> names) {
    /** What a VM can be called there. */
    public static final Pattern NAME = Pattern.compile("[A-Za-z0-9_][A-Za-z0-9_.-]{0,252}");

    private static final int MAX_NAMES = 64;
    private static final int ETHER_TYPE = 0x88b5;
    private static final int TYPE_AT = NetworkBackend.HEADER_BYTES + 12;
    private static final int AT = TYPE_AT + 2;

    /**
     * Checks the names.
     *
     * @throws IllegalArgumentException with part of an error message if one is not allowed
     */
    public NetworkMember {
        names = names.stream().map(name -> name.toLowerCase(Locale.ROOT)).distinct().toList();
        if (names.size() > MAX_NAMES) {
            throw new IllegalArgumentException("a VM has more than %d names".formatted(MAX_NAMES));
        }
        for (String name : names) {
            if (!NAME.matcher(name).matches()) {
                throw new IllegalArgumentException("invalid network alias '%s'".formatted(name));
            }
        }
    }

    /** What it says. */
    ByteBuffer introduction() {
        byte[] text = String.join(" ", names).getBytes(StandardCharsets.US_ASCII);
        ByteBuffer frame = ByteBuffer.allocate(AT + Integer.BYTES + text.length);
        return frame.putShort(TYPE_AT, (short) ETHER_TYPE)
                .putInt(AT, address)
                .put(AT + Integer.BYTES, text);
    }

    /**
     * Reads what one says.
     *
     * @return null if a packet is no such frame
     * @throws IllegalArgumentException if it makes no sense
     */
    static @Nullable NetworkMember of(ByteBuffer packet) {
        int start = packet.position();
        if ((packet.getShort(start + TYPE_AT) & 0xffff) != ETHER_TYPE) {
            return null;
        }
        int bytes = packet.remaining() - AT - Integer.BYTES;
        if (bytes < 0) {
            throw new IllegalArgumentException("truncated handshake");
        }
        byte[] text = new byte[bytes];
        packet.get(start + AT + Integer.BYTES, text);
        String names = new String(text, StandardCharsets.ISO_8859_1);
        return new NetworkMember(
                packet.getInt(start + AT), names.isEmpty() ? List.of() : List.of(names.split(" ")));
    }
}
