package io.queztl.guests.openpgp;

import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;

/** The hash algorithms (9.5), each with its prefix for RSA signatures (RFC 8017, 9.2). */
enum Hash {
    /** Only for signatures over keys: Ubuntu's key has no other. */
    SHA_1(2, "3021300906052b0e03021a05000414"),
    SHA_256(8, "3031300d060960864801650304020105000420"),
    SHA_384(9, "3041300d060960864801650304020205000430"),
    SHA_512(10, "3051300d060960864801650304020305000440"),
    SHA_224(11, "302d300d06096086480165030402040500041c");

    private final int id;
    private final String prefix;

    Hash(int id, String prefix) {
        this.id = id;
        this.prefix = prefix;
    }

    static Hash of(int id) {
        for (Hash hash : values()) {
            if (hash.id == id) {
                return hash;
            }
        }
        throw new IllegalArgumentException("unknown hash algorithm " + id);
    }

    MessageDigest start() {
        try {
            return MessageDigest.getInstance(name().replace('_', '-'));
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException(e);
        }
    }

    /** Returns what an RSA key signs for a digest. */
    byte[] digestInfo(byte[] digest) {
        return Packet.joined(HexFormat.of().parseHex(prefix), digest);
    }
}
