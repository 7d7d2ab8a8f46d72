package io.queztl.vmm.boot;

import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * All symbols of a Linux from 6.4 to 6.14, read from the tables behind {@code /proc/kallsyms}
 * (Linux, {@code scripts/kallsyms.c}). Each table is aligned to eight bytes:
 *
 * <pre>
 *   count    u32
 *   names    for each symbol, by address: a length, and so many tokens
 *   markers  u32 for each 256th symbol: where it is in the names
 *   tokens   256 strings; a digit stands for itself
 *   index    u16 for each token: where its string is
 *   offsets  s32 for each symbol: below 0, the complement of its distance from the base
 *   base     u64
 *   order    u24 for each symbol, by name: its number, big-endian
 * </pre>
 *
 * Damaged tables cause a {@link Bytes.TruncatedException}, or wrong results.
 */
final class Kallsyms {
    /** A symbol, as offsets from the kernel's first instruction; it ends where the next begins. */
    record Symbol(long start, long end) {}

    private static final byte[] DIGITS =
            (String.join("\0", "0123456789".split("")) + "\0").getBytes(StandardCharsets.US_ASCII);

    /** Steps of this length hit two bytes of the digits. */
    private static final int STRIDE = 16;

    /** Other tables of a kernel have the digits, too, but only a few. */
    private static final int MOST_CANDIDATES = 64;

    private static final int CHUNK = 1 << 18;
    private static final int TOKENS = 256;
    private static final int PER_MARKER = 256;

    private final Bytes image;
    private final String[] tokens = new String[TOKENS];
    private final long offsets;
    private final long order;
    private final long markers;
    private final long names;
    private final int count;

    private Kallsyms(Bytes image, long base, long table) {
        this.image = image;
        long at = table;
        for (int i = 0; i < TOKENS; i++) {
            tokens[i] = image.text(at);
            at += tokens[i].length() + 1;
        }
        offsets = aligned(at) + TOKENS * Short.BYTES;
        at = offsets;
        while (image.i64(at) != base) {
            at += Long.BYTES;
        }
        order = at + Long.BYTES;

        // The last offset may be padding.
        count = (int) (at - offsets) / Integer.BYTES - (image.i32(at - Integer.BYTES) == 0 ? 1 : 0);
        long markerBytes = (long) Math.ceilDiv(count, PER_MARKER) * Integer.BYTES;
        markers = table - aligned(markerBytes);
        at = markers - aligned(image.u32(markers + markerBytes - Integer.BYTES));
        while (image.i64(at - Long.BYTES) != count) {
            at -= Long.BYTES;
        }
        names = at;
    }

    /**
     * Finds the tables; returns null if the kernel has none.
     *
     * @param image the kernel's code and read-only data
     * @param base the virtual address of that
     */
    static @Nullable Kallsyms find(Bytes image, long base) {
        int candidates = 0;
        for (long end = image.size(); end > CHUNK; end -= CHUNK - 2 * DIGITS.length) {
            byte[] chunk = image.copy(end - CHUNK, CHUNK);
            for (int at = digits(chunk, 0); at >= 0; at = digits(chunk, at + DIGITS.length)) {
                long table = tokensAround(image, end - CHUNK + at);
                if (table >= 0) {
                    return new Kallsyms(image, base, table);
                }
                if (++candidates == MOST_CANDIDATES) {
                    return null;
                }
            }
        }
        return null;
    }

    /** Returns where the next {@link #DIGITS} are; -1 if there are none. */
    private static int digits(byte[] chunk, int from) {
        for (int at = from; at + 1 < chunk.length; at += STRIDE) {
            int second = chunk[at] == 0 ? 1 : 0;
            int digit = chunk[at + second] - '0';
            int start = at + second - 2 * digit;
            if (digit >= 0
                    && digit <= 9
                    && start >= from
                    && start + DIGITS.length <= chunk.length
                    && Arrays.equals(
                            chunk, start, start + DIGITS.length, DIGITS, 0, DIGITS.length)) {
                return start;
            }
        }
        return -1;
    }

    /** Returns the start of the tokens if these digits are among them; else -1. */
    private static long tokensAround(Bytes image, long digits) {
        long end = digits;
        for (int token = '0'; token < TOKENS; token++) {
            end += image.text(end).length() + 1;
        }
        long index = aligned(end);
        boolean isIndex =
                image.u16(index) == 0
                        && image.u16(index + 2 * '9') - image.u16(index + 2 * '0') == 18;
        return isIndex ? digits - image.u16(index + 2 * '0') : -1;
    }

    private static long aligned(long offset) {
        return offset + Long.BYTES - 1 & -Long.BYTES;
    }

    /** Returns a symbol that is not per CPU; null if there is none, or more than one. */
    @Nullable Symbol symbol(String name) {
        int low = 0;
        for (int high = count; low < high; ) {
            int middle = low + high >>> 1;
            if (name(number(middle)).compareTo(name) < 0) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        if (!isNamed(low, name) || isNamed(low + 1, name)) {
            return null;
        }
        int number = number(low);
        return offset(number) < 0
                ? null
                : new Symbol(offset(number), offset(Math.min(number + 1, count - 1)));
    }

    private boolean isNamed(int rank, String name) {
        return rank < count && name(number(rank)).equals(name);
    }

    private int number(int rank) {
        long at = order + 3L * rank;
        return image.u8(at) << 16 | image.u8(at + 1) << 8 | image.u8(at + 2);
    }

    private long offset(int number) {
        return ~image.i32(offsets + (long) number * Integer.BYTES);
    }

    private String name(int number) {
        long at = names + image.u32(markers + (long) (number / PER_MARKER) * Integer.BYTES);
        int length = 0;
        for (int i = 0; i <= number % PER_MARKER; i++) {
            at += length;
            length = image.u8(at++);
            if (length > 0x7f) {
                length = length & 0x7f | image.u8(at++) << 7;
            }
        }
        StringBuilder name = new StringBuilder();
        for (byte token : image.copy(at, Math.min(length, Bytes.LONGEST_TEXT))) {
            name.append(tokens[token & 0xff]);
        }
        // The first character is the symbol's type.
        return name.isEmpty() ? "" : name.substring(1);
    }
}
