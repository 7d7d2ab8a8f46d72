package io.queztl.devices.net.user;

import io.queztl.devices.net.IpAddress;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * As much of a DNS message (RFC 1035 section 4) as a forwarder needs: the one question, and answers
 * made of addresses.
 *
 * @param name without the dot at its end; null if there is no question that can be read
 * @param type of the records asked for
 * @param end where the question ends
 */
record DnsMessage(@Nullable String name, int type, int end) {
    static final int HEADER = 12;
    static final int A = 1;
    static final int AAAA = 28;
    static final int POINTER = 12;
    static final int OK = 0;
    static final int SERVER_FAILURE = 2;
    static final int NO_NAME = 3;

    private static final int RESPONSE = 0x8000;
    private static final int RECURSION_DESIRED = 0x0100;
    private static final int RECURSION_AVAILABLE = 0x0080;
    private static final int OPCODE = 0x7800;
    private static final int INTERNET = 1;
    private static final int MAX_NAME = 255;
    private static final int MAX_LABEL = 63;

    /** Type, class, time to live and length, which are in front of a record's data. */
    private static final int RECORD = 10;

    private static final int TTL_SECONDS = 10;

    /** An IPv4 address whose name is asked for (RFC 1035, 3.5), its numbers backwards. */
    private static final Pattern REVERSE =
            Pattern.compile(
                    "([0-9]{1,3})\\.([0-9]{1,3})\\.([0-9]{1,3})\\.([0-9]{1,3})\\.in-addr\\.arpa",
                    Pattern.CASE_INSENSITIVE);

    /** The same for IPv6 (RFC 3596, 2.5), its digits backwards. */
    private static final Pattern REVERSE_V6 =
            Pattern.compile("((?:[0-9a-f]\\.){32})ip6\\.arpa", Pattern.CASE_INSENSITIVE);

    /** Reads a query that starts at the buffer's start; null if it is none. */
    static @Nullable DnsMessage query(ByteBuffer b) {
        int bytes = b.limit();
        if (bytes < HEADER || (b.getShort(2) & RESPONSE) != 0) {
            return null;
        }
        DnsMessage unreadable = new DnsMessage(null, 0, HEADER);
        if ((b.getShort(2) & OPCODE) != 0 || b.getShort(4) != 1) {
            return unreadable;
        }
        StringBuilder name = new StringBuilder();
        int i = HEADER;
        while (i < bytes && b.get(i) != 0) {
            int length = b.get(i) & 0xff;
            if (length > MAX_LABEL || i + 1 + length > bytes || i - HEADER > MAX_NAME) {
                return unreadable;
            }
            byte[] label = new byte[length];
            b.get(i + 1, label);
            name.append(name.isEmpty() ? "" : ".");
            name.append(new String(label, StandardCharsets.ISO_8859_1));
            i += 1 + length;
        }
        if (i + 5 > bytes || b.getShort(i + 3) != INTERNET) {
            return unreadable;
        }
        return new DnsMessage(name.toString(), b.getShort(i + 1) & 0xffff, i + 5);
    }

    /** The address whose name is asked for; null if none is. */
    @Nullable IpAddress reverse() {
        String asked = name == null || type != POINTER ? "" : name;
        Matcher digits = REVERSE_V6.matcher(asked);
        if (digits.matches()) {
            String hex = new StringBuilder(digits.group(1).replace(".", "")).reverse().toString();
            return IpAddress.v6(ByteBuffer.wrap(HexFormat.of().parseHex(hex)), 0);
        }
        Matcher match = REVERSE.matcher(asked);
        if (!match.matches()) {
            return null;
        }
        int address = 0;
        for (int i = 4; i > 0; i--) {
            int number = Integer.parseInt(match.group(i));
            if (number > 255) {
                return null;
            }
            address = address << 8 | number;
        }
        return IpAddress.v4(address);
    }

    /** True if a message is the answer to a query, as far as can be seen. */
    static boolean answers(ByteBuffer answer, ByteBuffer query, DnsMessage question) {
        if (answer.limit() < HEADER
                || (answer.getShort(2) & RESPONSE) == 0
                || answer.getShort(0) != query.getShort(0)) {
            return false;
        }
        boolean repeats = question.name != null && answer.getShort(4) == 1;
        if (!repeats) {
            return true;
        }
        int n = question.end - HEADER;
        return answer.limit() >= question.end
                && answer.slice(HEADER, n).equals(query.slice(HEADER, n));
    }

    /**
     * The addresses of an answer, whatever other names led to them; none behind what cannot be
     * read.
     *
     * @param b starts where the message does
     */
    static List<IpAddress> addresses(ByteBuffer b) {
        List<IpAddress> found = new ArrayList<>();
        int at = HEADER;
        for (int i = b.getShort(4) & 0xffff; i > 0 && at >= 0; i--) {
            at = afterName(b, at, 4);
        }
        for (int i = b.getShort(6) & 0xffff; i > 0 && at >= 0; i--) {
            int fields = afterName(b, at, 0);
            if (fields < 0 || fields + RECORD > b.limit()) {
                break;
            }
            int type = b.getShort(fields) & 0xffff;
            int length = b.getShort(fields + 8) & 0xffff;
            int data = fields + RECORD;
            if (data + length > b.limit()) {
                break;
            }
            if (type == A && length == 4) {
                found.add(IpAddress.v4(b, data));
            } else if (type == AAAA && length == 16) {
                found.add(IpAddress.v6(b, data));
            }
            at = data + length;
        }
        return found;
    }

    /** Where a name ends, and so many bytes behind it; -1 if that is not in the message. */
    private static int afterName(ByteBuffer b, int start, int more) {
        int at = start;
        while (at < b.limit()) {
            int length = b.get(at) & 0xff;
            boolean pointer = length > MAX_LABEL;
            at += pointer ? 2 : 1 + length;
            if (pointer || length == 0) {
                return at + more <= b.limit() ? at + more : -1;
            }
        }
        return -1;
    }

    /**
     * Domains as they are in a message, one behind the other; those that do not fit any more are
     * left out.
     *
     * @param domains of ASCII, each label of at most 63 characters
     */
    static byte[] names(List<String> domains, int most) {
        ByteArrayOutputStream all = new ByteArrayOutputStream();
        for (String domain : domains) {
            if (all.size() + domain.length() + 2 > most) {
                break;
            }
            for (String label : domain.split("\\.", -1)) {
                all.write(label.length());
                all.writeBytes(label.getBytes(StandardCharsets.US_ASCII));
            }
            all.write(0);
        }
        return all.toByteArray();
    }

    /**
     * Makes an answer of our own.
     *
     * @param at where in the target
     * @return its bytes
     */
    int answer(ByteBuffer query, ByteBuffer target, int at, int code, List<IpAddress> addresses) {
        int i = header(query, target, at, code, addresses.size());
        for (IpAddress address : addresses) {
            int length = address.isV4() ? 4 : 16;
            i = record(target, i, length);
            address.put(target, i);
            i += length;
        }
        return i - at;
    }

    /**
     * Makes an answer to {@link #reverse}.
     *
     * @param domain the name; null if there is none
     * @return its bytes
     */
    int answer(ByteBuffer query, ByteBuffer target, int at, @Nullable String domain) {
        if (domain == null) {
            return header(query, target, at, NO_NAME, 0) - at;
        }
        byte[] data = names(List.of(domain), MAX_NAME);
        int i = record(target, header(query, target, at, OK, 1), data.length);
        target.put(i, data);
        return i + data.length - at;
    }

    /** Header and question; returns where the answers go. */
    private int header(ByteBuffer query, ByteBuffer target, int at, int code, int answers) {
        target.put(at, query, 0, end);
        int flags = query.getShort(2) & (OPCODE | RECURSION_DESIRED);
        target.putShort(at + 2, (short) (RESPONSE | flags | RECURSION_AVAILABLE | code));
        target.putShort(at + 4, (short) (name == null ? 0 : 1));
        target.putShort(at + 6, (short) answers);
        target.putInt(at + 8, 0);
        return at + end;
    }

    /** The beginning of an answer; returns where its data goes. */
    private int record(ByteBuffer target, int i, int length) {
        target.putShort(i, (short) (0xc000 | HEADER)); // the name of the question
        target.putShort(i + 2, (short) type);
        target.putShort(i + 4, (short) INTERNET);
        target.putInt(i + 6, TTL_SECONDS);
        target.putShort(i + 10, (short) length);
        return i + 12;
    }
}
