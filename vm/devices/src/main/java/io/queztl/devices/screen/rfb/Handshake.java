package io.queztl.devices.screen.rfb;

import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.net.ProtocolException;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.MessageDigest;
import java.security.SecureRandom;
import java.util.Arrays;
import javax.crypto.Cipher;
import javax.crypto.spec.SecretKeySpec;
import org.jspecify.annotations.Nullable;

/** Agrees on version 3.3, 3.7 or 3.8 with a viewer, and checks its password (RFC 6143, 7.1). */
final class Handshake {
    private static final String VERSION = "RFB 003.008\n";
    private static final int CHALLENGE_BYTES = 16;
    private static final int KEY_BYTES = 8;

    private Handshake() {}

    /**
     * Runs it up to the viewer's first message, whose wish for exclusive access is ignored.
     *
     * @param password null to ask for none
     * @throws ProtocolException if the peer is no viewer, or its password is wrong
     */
    static void run(DataInputStream in, DataOutputStream out, @Nullable String password)
            throws IOException {
        out.writeBytes(VERSION);
        out.flush();
        String version = new String(in.readNBytes(VERSION.length()), StandardCharsets.US_ASCII);
        if (!version.matches("RFB 003\\.\\d{3}\n")) {
            throw new ProtocolException("the peer does not speak RFB 3");
        }
        boolean newest = version.equals(VERSION);
        int security = password == null ? RfbLayout.NO_SECURITY : RfbLayout.PASSWORD;
        if (newest || version.equals("RFB 003.007\n")) {
            out.writeByte(1);
            out.writeByte(security);
            out.flush();
            if (in.readUnsignedByte() != security) {
                throw refuse(out, newest, "the security type was not offered");
            }
        } else {
            out.writeInt(security);
        }
        if (password != null && !knows(password, in, out)) {
            throw refuse(out, newest, "wrong password; 'queztl screen NAME' prints it");
        }
        if (password != null || newest) {
            out.writeInt(0);
        }
        out.flush();
        in.skipNBytes(1);
    }

    private static ProtocolException refuse(DataOutputStream out, boolean withReason, String reason)
            throws IOException {
        out.writeInt(1);
        if (withReason) {
            out.writeInt(reason.length());
            out.writeBytes(reason);
        }
        out.flush();
        return new ProtocolException(reason);
    }

    private static boolean knows(String password, DataInputStream in, DataOutputStream out)
            throws IOException {
        byte[] challenge = new byte[CHALLENGE_BYTES];
        new SecureRandom().nextBytes(challenge);
        out.write(challenge);
        out.flush();
        return MessageDigest.isEqual(response(password, challenge), in.readNBytes(CHALLENGE_BYTES));
    }

    /** Encrypts the challenge with the password, in which viewers reverse the bits of each byte. */
    @SuppressWarnings("InsecureCryptoUsage") // the protocol prescribes DES
    static byte[] response(String password, byte[] challenge) throws IOException {
        byte[] key = Arrays.copyOf(password.getBytes(StandardCharsets.US_ASCII), KEY_BYTES);
        for (int i = 0; i < key.length; i++) {
            key[i] = (byte) (Integer.reverse(key[i]) >>> 24);
        }
        try {
            Cipher des = Cipher.getInstance("DES/ECB/NoPadding");
            des.init(Cipher.ENCRYPT_MODE, new SecretKeySpec(key, "DES"));
            return des.doFinal(challenge);
        } catch (GeneralSecurityException e) {
            throw new IOException("this Java has no DES, which VNC passwords need", e);
        }
    }
}
