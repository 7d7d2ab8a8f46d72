package io.queztl.api.spec;

import io.queztl.base.process.ByteText;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.Charset;
import java.nio.charset.CharsetDecoder;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;

/**
 * Decodes text files as editors and shells save them: UTF-8 with or without a byte order mark, and
 * UTF-16 or UTF-32, which Windows PowerShell writes. The mark is not part of the result, and no
 * character is ever replaced.
 */
public final class UserText {
    private UserText() {}

    /** Bytes that are not valid in their encoding. The message fits behind "the file is". */
    public static final class EncodingException extends Exception {
        private static final long serialVersionUID = 1L;

        private EncodingException(Charset charset, int offset) {
            super("not valid %s at byte %d; save it as UTF-8".formatted(charset.name(), offset));
        }
    }

    /** A character set, and the length of the byte order mark in bytes. */
    private record Encoding(Charset charset, int mark) {}

    /** Decodes text that must be Unicode, such as JSON. */
    public static String decode(byte[] bytes) throws EncodingException {
        Encoding encoding = encoding(bytes);
        CharsetDecoder decoder = encoding.charset().newDecoder();
        ByteBuffer in = ByteBuffer.wrap(bytes).position(encoding.mark());
        CharBuffer out = CharBuffer.allocate(in.remaining());
        if (decoder.decode(in, out, true).isError()) {
            throw new EncodingException(encoding.charset(), in.position());
        }
        return out.flip().toString();
    }

    /**
     * Decodes text that may be in a legacy encoding such as Latin-1, whose bytes are kept as {@link
     * ByteText} describes.
     *
     * @throws EncodingException only for broken UTF-16 or UTF-32
     */
    public static String decodeKeepingBytes(byte[] bytes) throws EncodingException {
        Encoding encoding = encoding(bytes);
        return encoding.charset().equals(StandardCharsets.UTF_8)
                ? ByteText.of(Arrays.copyOfRange(bytes, encoding.mark(), bytes.length))
                : decode(bytes);
    }

    private static Encoding encoding(byte[] bytes) {
        if (startsWith(bytes, 0xef, 0xbb, 0xbf)) {
            return new Encoding(StandardCharsets.UTF_8, 3);
        }
        if (startsWith(bytes, 0xff, 0xfe, 0, 0)) {
            return new Encoding(StandardCharsets.UTF_32LE, 4);
        }
        if (startsWith(bytes, 0, 0, 0xfe, 0xff)) {
            return new Encoding(StandardCharsets.UTF_32BE, 4);
        }
        if (startsWith(bytes, 0xff, 0xfe)) {
            return new Encoding(StandardCharsets.UTF_16LE, 2);
        }
        if (startsWith(bytes, 0xfe, 0xff)) {
            return new Encoding(StandardCharsets.UTF_16BE, 2);
        }
        // Without a mark, UTF-16 is recognised by two leading ASCII characters (RFC 4627, 3).
        if (bytes.length >= 4 && bytes.length % 2 == 0) {
            if (bytes[0] > 0 && bytes[1] == 0 && bytes[2] > 0 && bytes[3] == 0) {
                return new Encoding(StandardCharsets.UTF_16LE, 0);
            }
            if (bytes[0] == 0 && bytes[1] > 0 && bytes[2] == 0 && bytes[3] > 0) {
                return new Encoding(StandardCharsets.UTF_16BE, 0);
            }
        }
        return new Encoding(StandardCharsets.UTF_8, 0);
    }

    private static boolean startsWith(byte[] bytes, int... mark) {
        for (int i = 0; i < mark.length; i++) {
            if (i == bytes.length || (bytes[i] & 0xff) != mark[i]) {
                return false;
            }
        }
        return true;
    }
}
