package io.queztl.guests.openpgp;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.IOException;
import java.io.InputStream;
import java.nio.BufferUnderflowException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * OpenPGP keys, which verify cleartext and detached signatures with SHA-2. A key counts if its file
 * allows it to sign, and no file revokes it.
 */
public final class Keyring {
    /** Each signature of a file costs a pass over that file. */
    private static final int MAX_SIGNATURES = 16;

    private final List<Certificate.Signer> signers = new ArrayList<>();

    /** The fingerprints of revoked keys and subkeys. */
    private final Set<String> revoked = new HashSet<>();

    /** Adds the keys of a file, binary or armored. */
    public void add(byte[] file) throws IOException {
        List<Certificate> all;
        try {
            all = Certificate.all(Packet.ofFile(file));
        } catch (IllegalArgumentException | BufferUnderflowException e) {
            throw new IOException("it is not a file of OpenPGP keys", e);
        }
        // A key's owner may appoint another key to revoke it.
        List<Key> revokers = all.stream().map(Certificate::primary).toList();
        for (Certificate each : all) {
            signers.addAll(each.signers());
            revoked.addAll(each.revoked(revokers));
        }
    }

    /**
     * Verifies the detached signatures of a file. A published file outlives its key's expiry, so a
     * key must only have been valid when it signed.
     *
     * @param signatures binary or armored
     * @return the fingerprints of the signers' primary keys; empty unless every signature is valid
     * @throws IOException if the file cannot be read
     */
    public Set<String> signers(Path file, byte[] signatures) throws IOException {
        List<Packet> packets;
        try {
            packets = Packet.ofFile(signatures);
        } catch (IllegalArgumentException | BufferUnderflowException e) {
            return Set.of();
        }
        if (packets.size() > MAX_SIGNATURES) {
            return Set.of();
        }
        Set<String> owners = new HashSet<>();
        for (Packet packet : packets) {
            if (ofData(packet) instanceof SignaturePacket signature
                    && owner(signature, digest(signature, file), signature.created())
                            instanceof String owner) {
                owners.add(owner);
            } else {
                return Set.of();
            }
        }
        return owners;
    }

    /** A text is signed with CR LF at the ends of its lines (5.2.1.2). */
    private static MessageDigest digest(SignaturePacket signature, Path file) throws IOException {
        MessageDigest digest = signature.hash().start();
        byte[] chunk = new byte[1 << 16];
        byte last = 0;
        try (InputStream in = Files.newInputStream(file)) {
            for (int n; (n = in.read(chunk)) >= 0; ) {
                if (signature.type() == SignaturePacket.BINARY) {
                    digest.update(chunk, 0, n);
                    continue;
                }
                for (int i = 0; i < n; i++) {
                    if (chunk[i] == '\n' && last != '\r') {
                        digest.update((byte) '\r');
                    }
                    last = chunk[i];
                    digest.update(last);
                }
            }
        }
        return digest;
    }

    /**
     * Returns the text that one of the keys has signed, and nothing else of the document (7). As
     * with apt, the key must still be valid.
     *
     * @return null if there is no such signature
     */
    public @Nullable String signedText(byte[] document) {
        List<String> lines = new String(document, ISO_8859_1).lines().toList();
        int start = lines.indexOf("") + 1;
        int end = lines.indexOf("-----BEGIN PGP SIGNATURE-----");
        if (start == 0
                || end < start
                || !lines.getFirst().equals("-----BEGIN PGP SIGNED MESSAGE-----")) {
            return null;
        }
        List<String> text = lines.subList(start, end).stream().map(Keyring::canonical).toList();
        byte[] signed = String.join("\r\n", text).getBytes(ISO_8859_1);
        try {
            for (Packet packet : Packet.ofArmor(lines.subList(end, lines.size()))) {
                if (ofData(packet) instanceof SignaturePacket signature
                        && signature.type() == SignaturePacket.TEXT) {
                    MessageDigest digest = signature.hash().start();
                    digest.update(signed);
                    if (owner(signature, digest, now()) != null) {
                        return String.join("\n", text);
                    }
                }
            }
            return null;
        } catch (IllegalArgumentException | BufferUnderflowException e) {
            return null;
        }
    }

    /** Removes the escape of a leading dash, and trailing spaces and tabs (7.2). */
    private static String canonical(String line) {
        int start = line.startsWith("- ") ? 2 : 0;
        int end = line.length();
        while (end > start && (line.charAt(end - 1) == ' ' || line.charAt(end - 1) == '\t')) {
            end--;
        }
        return line.substring(start, end);
    }

    /** Returns a packet's signature if it is one of data, and acceptable with the right key. */
    private static @Nullable SignaturePacket ofData(Packet packet) {
        return packet.type() == Packet.SIGNATURE
                        && SignaturePacket.of(packet.body()) instanceof SignaturePacket signature
                        && (signature.type() == SignaturePacket.BINARY
                                || signature.type() == SignaturePacket.TEXT)
                        && signature.hash() != Hash.SHA_1
                        && !signature.hasExpired(now())
                ? signature
                : null;
    }

    /**
     * Returns the fingerprint of the primary key behind a signature; null if no key has made it.
     *
     * @param time when the key must be valid
     */
    private @Nullable String owner(SignaturePacket signature, MessageDigest data, long time) {
        byte[] digest = signature.digest(data);
        for (Certificate.Signer each : signers) {
            if (each.key().created() <= signature.created()
                    && time < each.expires()
                    && !revoked.contains(each.owner())
                    && !revoked.contains(each.key().fingerprint())
                    && each.key().hasMade(signature, digest)) {
                return each.owner();
            }
        }
        return null;
    }

    private static long now() {
        return Instant.now().getEpochSecond();
    }
}
