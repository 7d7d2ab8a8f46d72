package io.queztl.cluster.member;

import io.queztl.api.cluster.NodeAddress;
import io.queztl.base.CommandException;
import io.queztl.base.Secret;
import io.queztl.linux.Sha256;
import java.nio.charset.StandardCharsets;
import java.security.SecureRandom;
import java.util.Base64;
import java.util.HexFormat;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * What a node needs to join: where a member is, how to recognize it, and a secret. The cluster
 * stores only the secret's hash.
 *
 * @param fingerprint that of the member at the address
 */
record JoinToken(NodeAddress address, String fingerprint, Secret secret) {
    private static final int SECRET_BYTES = 16;
    private static final int CHECK_DIGITS = 6;
    private static final HexFormat HEX = HexFormat.of();
    private static final Pattern FORM =
            Pattern.compile(
                    "(queztl1\\.([\\w-]{4,400})\\.([\\w-]{43})\\.([\\w-]{22}))\\.([0-9a-f]{6})");

    /** Returns a token with a new secret. */
    static JoinToken issue(NodeAddress address, String fingerprint) {
        byte[] secret = new byte[SECRET_BYTES];
        new SecureRandom().nextBytes(secret);
        return new JoinToken(address, fingerprint, Secret.of(base64(secret)));
    }

    /**
     * Reads what {@link #encode} wrote. An error does not quote it, since it may be nearly right.
     */
    static JoinToken parse(Secret text) {
        Matcher form = FORM.matcher(text.reveal().strip());
        try {
            if (form.matches() && check(form.group(1)).equals(form.group(5))) {
                Base64.Decoder base64 = Base64.getUrlDecoder();
                return new JoinToken(
                        NodeAddress.parse(
                                new String(base64.decode(form.group(2)), StandardCharsets.UTF_8)),
                        HEX.formatHex(base64.decode(form.group(3))),
                        Secret.of(form.group(4)));
            }
        } catch (IllegalArgumentException e) {
            // Not Base64; reported below.
        }
        throw CommandException.usage(
                "invalid join token; copy the whole line that 'queztl cluster token' prints on a member.");
    }

    /** Returns the token as one word, which ends in a checksum. */
    Secret encode() {
        String body =
                String.join(
                        ".",
                        "queztl1",
                        base64(address.toString().getBytes(StandardCharsets.UTF_8)),
                        base64(HEX.parseHex(fingerprint)),
                        secret.reveal());
        return Secret.of(body + "." + check(body));
    }

    private static String base64(byte[] bytes) {
        return Base64.getUrlEncoder().withoutPadding().encodeToString(bytes);
    }

    private static String check(String body) {
        return Sha256.hex(body).substring(0, CHECK_DIGITS);
    }
}
