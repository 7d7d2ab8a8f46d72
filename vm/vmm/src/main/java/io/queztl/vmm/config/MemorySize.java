package io.queztl.vmm.config;

import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Sizes of memory as people write them: {@code 512M}, {@code 1.5G}; a bare number is MiB. */
public final class MemorySize {
    private static final Pattern SYNTAX =
            Pattern.compile("([0-9]{1,18})(\\.[0-9]{1,9})?([KMGT]?)I?B?");
    private static final String SUFFIXES = "KMGT";
    private static final long PAGE = 4096;
    private static final long MIB = 1 << 20;

    private MemorySize() {}

    /**
     * Reads a size. A fraction is rounded up: of G or T to whole MiB, of M or K to whole pages.
     *
     * @return bytes; {@link Long#MAX_VALUE} for more than a long holds
     * @throws VmException if it is no size
     */
    public static long parse(String text) {
        Matcher m = SYNTAX.matcher(text.strip().toUpperCase(Locale.ROOT));
        if (!m.matches()) {
            throw new VmException(
                    VmException.Code.CONFIGURATION,
                    "invalid memory size '%s': use a number followed by K, M, G or T, such as 512M."
                            .formatted(text));
        }
        String suffix = m.group(3).isEmpty() ? "M" : m.group(3);
        long unit = 1024L << (10 * SUFFIXES.indexOf(suffix));
        try {
            long whole = Math.multiplyExact(Long.parseLong(m.group(1)), unit);
            if (m.group(2) == null) {
                return whole;
            }
            long fraction = (long) Math.ceil(Double.parseDouble(m.group(2)) * unit);
            long step = unit > MIB ? MIB : PAGE;
            return Math.multiplyExact(Math.ceilDiv(Math.addExact(whole, fraction), step), step);
        } catch (ArithmeticException e) {
            return Long.MAX_VALUE;
        }
    }

    /** The shortest exact way to write a size, such as {@code 512M}. */
    public static String format(long bytes) {
        long value = bytes;
        int unit = -1;
        while (value != 0 && value % 1024 == 0 && unit < SUFFIXES.length() - 1) {
            value /= 1024;
            unit++;
        }
        return unit < 0 ? value + " bytes" : value + SUFFIXES.substring(unit, unit + 1);
    }
}
