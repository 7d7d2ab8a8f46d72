package io.queztl.images.archive;

import java.io.EOFException;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.charset.StandardCharsets;

/** The boot record of a CD, which is in its sector 17 (El Torito specification 1.0). */
public final class ElTorito {
    private static final long OFFSET = 17 * 2048;
    private static final String START = "\0CD001\1EL TORITO";

    private ElTorito() {}

    /** Whether an ISO file lacks the record; false if the file cannot be read. */
    public static boolean isMissing(String iso) {
        try (RandomAccessFile file = new RandomAccessFile(iso, "r")) {
            byte[] start = new byte[START.length()];
            file.seek(OFFSET);
            file.readFully(start);
            return !START.equals(new String(start, StandardCharsets.ISO_8859_1));
        } catch (IOException e) {
            return e instanceof EOFException;
        }
    }
}
