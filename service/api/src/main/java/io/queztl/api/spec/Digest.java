package io.queztl.api.spec;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.regex.Pattern;

/**
 * Digests of the two forms that are registered (OCI image specification, "Digests"): {@code
 * sha256:} and 64 hexadecimal digits, {@code sha512:} and 128.
 */
public final class Digest {
    private static final Pattern FORM = Pattern.compile("sha256:[0-9a-f]{64}|sha512:[0-9a-f]{128}");
    private static final String USUAL = "sha256:";
    private static final int SHOWN = 12;

    private Digest() {}

    public static boolean isOne(String text) {
        return FORM.matcher(text).matches();
    }

    /** Returns the short form of a digest, for display. */
    public static String shown(String digest) {
        int from = digest.indexOf(':') + 1;
        return digest.substring(from, from + SHOWN);
    }

    /** Starts a SHA-256 digest. */
    public static MessageDigest start() {
        return start(USUAL);
    }

    /** Starts a digest with the algorithm of another. */
    public static MessageDigest start(String like) {
        try {
            return MessageDigest.getInstance(like.startsWith(USUAL) ? "SHA-256" : "SHA-512");
        } catch (NoSuchAlgorithmException e) {
            throw new AssertionError("every Java has both", e);
        }
    }

    /** Finishes a digest and returns its text. */
    public static String end(MessageDigest digest) {
        String kind = digest.getAlgorithm().equals("SHA-256") ? USUAL : "sha512:";
        return kind + HexFormat.of().formatHex(digest.digest());
    }

    /** Returns the digest of a file with the algorithm of {@code sum}. */
    public static String ofFile(Path file, MessageDigest sum) throws IOException {
        try (InputStream in = Files.newInputStream(file)) {
            byte[] chunk = new byte[1 << 16];
            for (int n = in.read(chunk); n >= 0; n = in.read(chunk)) {
                sum.update(chunk, 0, n);
            }
        }
        return end(sum);
    }

    /** Returns the SHA-256 digest of the bytes. */
    public static String of(byte[] bytes) {
        return of(bytes, USUAL);
    }

    /** Returns the digest of the bytes with the algorithm of another. */
    public static String of(byte[] bytes, String like) {
        MessageDigest digest = start(like);
        digest.update(bytes);
        return end(digest);
    }
}
