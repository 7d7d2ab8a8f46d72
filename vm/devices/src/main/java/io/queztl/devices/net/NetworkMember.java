package io.queztl.devices.net;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HexFormat;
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
 * @param extra its IPv6 and link-local addresses
 * @param ports the TCP ports that it publishes on its host, as many as fit beside the names
 */
public record NetworkMember(
        int address, List<String> names, List<IpAddress> extra, List<Integer> ports) {
    /** What a VM can be called there. */
    public static final Pattern NAME = Pattern.compile("[A-Za-z0-9_][A-Za-z0-9_.-]{0,252}");

    /** An extra address is transmitted as a name, which earlier versions pass on unchanged. */
    private static final String EXTRA = "_address.";

    private static final Pattern EXTRA_WORD = Pattern.compile("_address\\.[0-9a-f]{32}");

    /** Likewise a published port. */
    private static final String PORT = "_port.";

    private static final Pattern PORT_WORD = Pattern.compile("_port\\.[0-9]{1,5}");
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
        extra = List.copyOf(extra);
        if (names.size() + extra.size() > MAX_NAMES) {
            throw new IllegalArgumentException("a VM has more than %d names".formatted(MAX_NAMES));
        }
        ports = ports.stream().distinct().limit(MAX_NAMES - names.size() - extra.size()).toList();
        for (String name : names) {
            if (!NAME.matcher(name).matches()
                    || EXTRA_WORD.matcher(name).matches()
                    || PORT_WORD.matcher(name).matches()) {
                throw new IllegalArgumentException("invalid network alias '%s'".formatted(name));
            }
        }
    }

    /** Creates one without published ports. */
    public NetworkMember(int address, List<String> names, List<IpAddress> extra) {
        this(address, names, extra, List.of());
    }

    /** Creates one without extra addresses. */
    public NetworkMember(int address, List<String> names) {
        this(address, names, List.of());
    }

    /** Reads {@link #words}. */
    static NetworkMember ofWords(int address, List<String> words) {
        List<String> names = new ArrayList<>();
        List<IpAddress> extra = new ArrayList<>();
        List<Integer> ports = new ArrayList<>();
        for (String word : words) {
            if (EXTRA_WORD.matcher(word).matches()) {
                extra.add(
                        IpAddress.v6(
                                ByteBuffer.wrap(
                                        HexFormat.of().parseHex(word.substring(EXTRA.length()))),
                                0));
            } else if (PORT_WORD.matcher(word).matches()) {
                ports.add(Integer.valueOf(word.substring(PORT.length())));
            } else {
                names.add(word);
            }
        }
        return new NetworkMember(address, names, extra, ports);
    }

    /** Its names, extra addresses and ports, as they are transmitted. */
    List<String> words() {
        List<String> words = new ArrayList<>(names);
        for (IpAddress each : extra) {
            words.add(
                    EXTRA
                            + HexFormat.of().toHexDigits(each.high())
                            + HexFormat.of().toHexDigits(each.low()));
        }
        ports.forEach(port -> words.add(PORT + port));
        return words;
    }

    /** Its address in the network's IPv6 subnet, or null. */
    public @Nullable IpAddress ipv6() {
        return extra.isEmpty() || extra.getFirst().isLinkLocal() ? null : extra.getFirst();
    }

    /** Whether an address is one of its own. */
    boolean has(IpAddress any) {
        return any.isV4() && any.v4() == address || extra.contains(any);
    }

    /** What it says. */
    ByteBuffer introduction() {
        byte[] text = String.join(" ", words()).getBytes(StandardCharsets.US_ASCII);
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
        return ofWords(
                packet.getInt(start + AT), names.isEmpty() ? List.of() : List.of(names.split(" ")));
    }
}
