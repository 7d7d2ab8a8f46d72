package io.queztl.base.tls;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.math.BigInteger;
import java.net.InetAddress;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.SecureRandom;
import java.security.Signature;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.Arrays;
import java.util.Collection;
import java.util.HexFormat;
import java.util.Locale;
import java.util.stream.Stream;

/**
 * Issues minimal X.509 version 3 certificates (RFC 5280, 4.1) for P-256 keys. The JDK parses and
 * verifies certificates, but has no API that issues them.
 */
final class Certificates {
    private static final int INTEGER = 0x02;
    private static final int BIT_STRING = 0x03;
    private static final int OCTET_STRING = 0x04;
    private static final int UTF8_STRING = 0x0c;
    private static final int GENERALIZED_TIME = 0x18;
    private static final int SEQUENCE = 0x30;
    private static final int SET = 0x31;
    private static final int DNS_NAME = 0x82;
    private static final int IP_ADDRESS = 0x87;
    private static final int EXTENSIONS = 0xa3;
    private static final byte[] SUBJECT_ALT_NAME = HexFormat.of().parseHex("0603551d11");
    private static final byte[] VERSION_3 = HexFormat.of().parseHex("a003020102");
    private static final byte[] ECDSA_WITH_SHA256 =
            HexFormat.of().parseHex("300a06082a8648ce3d040302");
    private static final byte[] COMMON_NAME = HexFormat.of().parseHex("0603550403");
    private static final int SERIAL_BITS = 120;
    private static final DateTimeFormatter TIME =
            DateTimeFormatter.ofPattern("uuuuMMddHHmmss'Z'", Locale.ROOT).withZone(ZoneOffset.UTC);

    private Certificates() {}

    /** Returns a certificate for {@code key}, signed with the key of the issuer "queztl". */
    static X509Certificate issue(
            String subject, PublicKey key, PrivateKey issuer, Instant from, Instant until)
            throws GeneralSecurityException {
        return issue("queztl", subject, key, issuer, from, until, new byte[0]);
    }

    /**
     * Returns a server's self-signed certificate, which does not expire.
     *
     * @param hosts its DNS names, in ASCII
     */
    static X509Certificate selfSigned(
            String subject,
            KeyPair key,
            Collection<String> hosts,
            Collection<InetAddress> addresses)
            throws GeneralSecurityException {
        byte[][] names =
                Stream.concat(
                                hosts.stream()
                                        .map(host ->
                                                der(
                                                        DNS_NAME,
                                                        host.getBytes(StandardCharsets.US_ASCII))),
                                addresses.stream().map(each -> der(IP_ADDRESS, each.getAddress())))
                        .toArray(byte[][]::new);
        byte[] extension = der(SEQUENCE, SUBJECT_ALT_NAME, der(OCTET_STRING, der(SEQUENCE, names)));
        return issue(
                subject,
                subject,
                key.getPublic(),
                key.getPrivate(),
                Instant.EPOCH,
                Identity.NEVER,
                der(EXTENSIONS, der(SEQUENCE, extension)));
    }

    private static X509Certificate issue(
            String issuerName,
            String subject,
            PublicKey key,
            PrivateKey issuer,
            Instant from,
            Instant until,
            byte[] extensions)
            throws GeneralSecurityException {
        BigInteger serial = new BigInteger(SERIAL_BITS, new SecureRandom()).add(BigInteger.ONE);
        byte[] content =
                der(
                        SEQUENCE,
                        VERSION_3,
                        der(INTEGER, serial.toByteArray()),
                        ECDSA_WITH_SHA256,
                        name(issuerName),
                        der(SEQUENCE, time(from), time(until)),
                        name(subject),
                        key.getEncoded(),
                        extensions);
        Signature signature = Signature.getInstance("SHA256withECDSA");
        signature.initSign(issuer);
        signature.update(content);
        byte[] encoded =
                der(
                        SEQUENCE,
                        content,
                        ECDSA_WITH_SHA256,
                        der(BIT_STRING, new byte[1], signature.sign()));
        return (X509Certificate)
                CertificateFactory.getInstance("X.509")
                        .generateCertificate(new ByteArrayInputStream(encoded));
    }

    /** Wraps a private key in PKCS #1 or SEC 1, which the JDK cannot read (RFC 5208, 5). */
    static byte[] inPkcs8(byte[] key, PublicKey its) {
        // The public key is a sequence that begins with the identifier of the algorithm.
        byte[] info = its.getEncoded();
        int start = 2 + (info[1] < 0 ? info[1] & 0x7f : 0);
        byte[] algorithm = Arrays.copyOfRange(info, start, start + 2 + info[start + 1]);
        return der(SEQUENCE, der(INTEGER, new byte[1]), algorithm, der(OCTET_STRING, key));
    }

    private static byte[] name(String text) {
        byte[] value = der(UTF8_STRING, text.getBytes(StandardCharsets.UTF_8));
        return der(SEQUENCE, der(SET, der(SEQUENCE, COMMON_NAME, value)));
    }

    private static byte[] time(Instant time) {
        return der(GENERALIZED_TIME, TIME.format(time).getBytes(StandardCharsets.US_ASCII));
    }

    /** Encodes a value of less than 64 KiB (ITU-T X.690, 8.1). */
    private static byte[] der(int tag, byte[]... parts) {
        int length = 0;
        for (byte[] part : parts) {
            length += part.length;
        }
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        out.write(tag);
        if (length > 0xff) {
            out.write(0x82);
            out.write(length >> 8);
        } else if (length > 0x7f) {
            out.write(0x81);
        }
        out.write(length);
        for (byte[] part : parts) {
            out.writeBytes(part);
        }
        return out.toByteArray();
    }
}
