package io.queztl.api.spec;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.Charset;
import org.apache.commons.io.ByteOrderMark;
import org.apache.commons.io.input.BOMInputStream;

/** Decodes users' files: UTF-8, unless a byte order mark names another encoding of Unicode. */
public final class UserText {
    private UserText() {}

    /** Bytes that are no text in their encoding. The message fits behind "the file is". */
    public static final class EncodingException extends Exception {
        private static final long serialVersionUID = 1L;

        private EncodingException(String cause) {
            super(cause + "; save it as UTF-8");
        }
    }

    /** Returns the text without its mark. No character is ever replaced. */
    public static String decode(byte[] bytes) throws EncodingException {
        ByteBuffer rest = ByteBuffer.wrap(bytes);
        Charset charset = UTF_8;
        try (BOMInputStream in =
                BOMInputStream.builder()
                        .setByteArray(bytes)
                        .setByteOrderMarks(
                                ByteOrderMark.UTF_8,
                                ByteOrderMark.UTF_16LE,
                                ByteOrderMark.UTF_16BE,
                                ByteOrderMark.UTF_32LE,
                                ByteOrderMark.UTF_32BE)
                        .get()) {
            if (in.getBOM() instanceof ByteOrderMark mark) {
                charset = Charset.forName(mark.getCharsetName());
                rest.position(mark.length());
            }
            String text = charset.newDecoder().decode(rest).toString();
            if (text.indexOf('\0') >= 0) {
                throw new EncodingException(
                        "not text: it has a NUL character, as UTF-16 without a byte order mark does");
            }
            return text;
        } catch (IOException e) {
            throw new EncodingException(
                    "not valid %s at byte %d".formatted(charset, rest.position()));
        }
    }
}
