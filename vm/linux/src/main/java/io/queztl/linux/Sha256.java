package io.queztl.linux;

import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;

/** SHA-256 without the checked exception: every JDK has this algorithm. */
public final class Sha256 {
    private Sha256() {}

    /** Returns a new digest, for data that comes in pieces. */
    public static MessageDigest create() {
        try {
            return MessageDigest.getInstance("SHA-256");
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("this JDK lacks SHA-256", e);
        }
    }

    /** Returns the 32 bytes of the hash. */
    public static byte[] of(byte[] data) {
        return create().digest(data);
    }

    /** Returns the hash as 64 hexadecimal digits. */
    public static String hex(byte[] data) {
        return HexFormat.of().formatHex(of(data));
    }

    /** Returns the hash of a text in UTF-8 as 64 hexadecimal digits. */
    public static String hex(String text) {
        return hex(text.getBytes(StandardCharsets.UTF_8));
    }
}
