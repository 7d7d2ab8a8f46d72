package io.queztl.linux;

import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/** Reads this process's memory map ({@code proc_pid_maps(5)}). */
public final class OwnMappings {
    /** Addresses up to an end, which is not among them. */
    public record Range(long start, long end) {}

    private static volatile @Nullable Range vdso;

    private OwnMappings() {}

    /** Returns where the kernel maps the vDSO and its data; an empty range if that is unknown. */
    public static Range vdso() {
        if (vdso instanceof Range known) {
            return known;
        }
        Range found = new Range(0, 0);
        try {
            String map = read();
            int data = map.indexOf("  [vvar");
            int code = map.indexOf("  [vdso]");
            if (data >= 0 && code >= 0) {
                found =
                        new Range(
                                rangeAround(map, Math.min(data, code)).start,
                                rangeAround(map, Math.max(data, code)).end);
            }
            vdso = found;
        } catch (IOException e) {
            Log.debug(OwnMappings.class, "the search for the vDSO", e);
        }
        return found;
    }

    private static Range rangeAround(String map, int index) {
        int start = map.lastIndexOf('\n', index) + 1;
        int dash = map.indexOf('-', start);
        return new Range(
                Long.parseUnsignedLong(map, start, dash, 16),
                Long.parseUnsignedLong(map, dash + 1, map.indexOf(' ', dash), 16));
    }

    /** Returns the line of a mapping that is writable and shared, or an empty string. */
    static String firstShared() throws IOException {
        String map = read();
        int rights = Math.max(map.indexOf(" rw-s "), map.indexOf(" rwxs "));
        return rights < 0
                ? ""
                : map.substring(map.lastIndexOf('\n', rights) + 1, map.indexOf('\n', rights));
    }

    private static String read() throws IOException {
        try (InputStream in = new FileInputStream("/proc/self/maps")) {
            return new String(in.readAllBytes(), StandardCharsets.ISO_8859_1);
        }
    }
}
