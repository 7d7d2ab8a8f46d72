package io.queztl.guests.stock;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Recognizes a bzImage by its setup header (Linux's Documentation/arch/x86/boot.rst). */
final class KernelFile {
    private static final int SECTOR = 0x200;
    private static final int MAGIC_AT = 0x202;
    private static final int VERSION_POINTER_AT = 0x20e;

    /** The version text lies within this many bytes. */
    private static final int HEAD_BYTES = 0x10400;

    /** The text begins with the release, which becomes part of file names. */
    private static final Pattern RELEASE = Pattern.compile("([0-9][\\w.+~-]{0,63})[ \\x00]");

    private KernelFile() {}

    /**
     * Saves a file if it is a kernel of Linux.
     *
     * @return its {@code uname -r}; null for any other file
     */
    static @Nullable String save(InputStream content, Path target) throws IOException {
        byte[] head = content.readNBytes(HEAD_BYTES);
        String text = new String(head, ISO_8859_1);
        if (head.length < VERSION_POINTER_AT + 2 || !text.startsWith("HdrS", MAGIC_AT)) {
            return null;
        }
        int pointer = text.charAt(VERSION_POINTER_AT) | text.charAt(VERSION_POINTER_AT + 1) << 8;
        Matcher release = RELEASE.matcher(text.substring(Math.min(SECTOR + pointer, head.length)));
        if (!release.lookingAt()) {
            return null;
        }
        try (var out = Files.newOutputStream(target)) {
            out.write(head);
            content.transferTo(out);
        }
        return release.group(1);
    }
}
