package io.queztl.devices.net;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A control message in a {@link NamedNetwork}: a kind in one byte, an address, and names that are
 * separated by spaces. VM processes of versions without clusters drop it as a foreign frame.
 *
 * @param member the address and names that it is about; address 0 for the kinds that have none
 */
record Notice(Kind kind, NetworkMember member) {
    /** The ordinal is the kind's byte. Of several claims to an address, the earliest kind wins. */
    enum Kind {
        /** Packets for the address go to the sender. */
        PRESENT,
        /** The VM has migrated away; the sender forwards what still arrives. */
        LEAVING,
        /** The address is in use, but packets for it are dropped for now. */
        UNREACHABLE,
        /** The sender withdraws its claim. */
        GONE,
        /** The sender is a link and may claim many addresses. Another link replies with its own. */
        LINK,
        /** The sender has sent all its claims, so those of its predecessor are void. */
        COMPLETE
    }

    private static final List<Kind> KINDS = List.of(Kind.values());
    private static final int ADDRESS = MeshPackets.NETWORK + 1;
    private static final int NAMES = ADDRESS + Integer.BYTES;

    /** Creates a notice without names. */
    Notice(Kind kind, int address) {
        this(kind, new NetworkMember(address, List.of()));
    }

    ByteBuffer encode() {
        byte[] text = String.join(" ", member.words()).getBytes(StandardCharsets.US_ASCII);
        return ByteBuffer.allocate(NAMES + text.length)
                .putShort(MeshPackets.TYPE, MeshPackets.NOTICE)
                .put(MeshPackets.NETWORK, (byte) kind.ordinal())
                .putInt(ADDRESS, member.address())
                .put(NAMES, text);
    }

    /**
     * Reads a notice, or a member's introduction as {@link Kind#PRESENT}.
     *
     * @return null for other packets, and for kinds of later versions
     * @throws IllegalArgumentException if it is malformed
     */
    static @Nullable Notice of(ByteBuffer packet) {
        if (MeshPackets.type(packet) != MeshPackets.NOTICE) {
            NetworkMember introduced = NetworkMember.of(packet);
            return introduced == null ? null : new Notice(Kind.PRESENT, introduced);
        }
        if (packet.remaining() < NAMES) {
            throw new IllegalArgumentException("truncated notice");
        }
        int start = packet.position();
        int kind = packet.get(start + MeshPackets.NETWORK) & 0xff;
        if (kind >= KINDS.size()) {
            return null;
        }
        byte[] text = new byte[packet.remaining() - NAMES];
        packet.get(start + NAMES, text);
        String names = new String(text, StandardCharsets.ISO_8859_1);
        return new Notice(
                KINDS.get(kind),
                NetworkMember.ofWords(
                        packet.getInt(start + ADDRESS),
                        names.isEmpty() ? List.of() : List.of(names.split(" "))));
    }
}
