package io.queztl.guests.oci;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;
import org.apache.commons.compress.archivers.tar.TarConstants;

/**
 * Writes extended attributes, such as file capabilities, to tar archives as pax header records
 * ({@code SCHILY.xattr}), as image layers do. Their values are bytes, while the archive library
 * writes only text.
 */
public final class TarAttributes {
    private static final String RECORD = "SCHILY.xattr.";

    private TarAttributes() {}

    /**
     * Writes the attributes of the next entry, if it has any.
     *
     * @param attributes by full name
     */
    public static void write(Map<String, byte[]> attributes, TarArchiveOutputStream tar)
            throws IOException {
        if (attributes.isEmpty()) {
            return;
        }
        ByteArrayOutputStream records = new ByteArrayOutputStream();
        attributes.forEach((name, value) -> {
            byte[] key = (RECORD + name + "=").getBytes(StandardCharsets.ISO_8859_1);
            records.writeBytes(length(key.length + value.length + 2));
            records.write(' ');
            records.writeBytes(key);
            records.writeBytes(value);
            records.write('\n');
        });
        TarArchiveEntry header =
                new TarArchiveEntry(
                        "./PaxHeaders/attributes", TarConstants.LF_PAX_EXTENDED_HEADER_LC);
        header.setModTime(0); // for reproducible archives
        header.setSize(records.size());
        tar.putArchiveEntry(header);
        records.writeTo(tar);
        tar.closeArchiveEntry();
    }

    /** Returns the digits of a record's length, which includes those digits. */
    private static byte[] length(int rest) {
        int length = rest;
        while (length != rest + digits(length)) {
            length = rest + digits(length);
        }
        return String.valueOf(length).getBytes(StandardCharsets.US_ASCII);
    }

    private static int digits(int number) {
        return String.valueOf(number).length();
    }
}
