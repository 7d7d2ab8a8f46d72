package io.queztl.guests.openpgp;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A primary key with its user IDs and subkeys (10.1). Anyone can append packets to a key on its way
 * from a server, so only what a verified signature says counts.
 */
final class Certificate {
    /**
     * A key that may sign data.
     *
     * @param owner the fingerprint of its primary key
     * @param expires in seconds since 1970
     */
    record Signer(Key key, String owner, long expires) {}

    /** A packet with the signatures that follow it. */
    private record Part(Packet packet, List<SignaturePacket> signatures) {}

    private final Key primary;
    private final List<Part> parts = new ArrayList<>();

    private Certificate(Key primary) {
        this.primary = primary;
    }

    /** Groups packets by their primary keys, and leaves out keys that are not accepted. */
    static List<Certificate> all(List<Packet> packets) {
        List<Certificate> all = new ArrayList<>();
        Certificate current = null;
        for (Packet packet : packets) {
            if (packet.type() == Packet.KEY) {
                current = Key.of(packet) instanceof Key key ? new Certificate(key) : null;
                if (current != null) {
                    all.add(current);
                }
            }
            if (current == null || packet.type() == Packet.TRUST) {
                continue;
            }
            if (packet.type() != Packet.SIGNATURE) {
                current.parts.add(new Part(packet, new ArrayList<>()));
            } else if (SignaturePacket.of(packet.body()) instanceof SignaturePacket signature) {
                current.parts.getLast().signatures.add(signature);
            }
        }
        return all;
    }

    Key primary() {
        return primary;
    }

    /**
     * Returns the fingerprints of its revoked keys.
     *
     * @param revokers the keys that may revoke the primary key
     */
    List<String> revoked(List<Key> revokers) {
        List<String> revoked = new ArrayList<>();
        for (Part part : parts) {
            for (SignaturePacket each : part.signatures) {
                if (each.type() == SignaturePacket.KEY_REVOCATION
                        && revokers.stream().anyMatch(key -> each.isBy(key, primary.hashed()))) {
                    revoked.add(primary.fingerprint());
                } else if (each.type() == SignaturePacket.SUBKEY_REVOCATION
                        && subkey(part) instanceof Key subkey
                        && each.isBy(primary, primary.hashed(), subkey.hashed())) {
                    revoked.add(subkey.fingerprint());
                }
            }
        }
        return revoked;
    }

    /** Returns its keys that are for signing, whether or not they are revoked. */
    List<Signer> signers() {
        String owner = primary.fingerprint();
        SignaturePacket direct =
                newest(
                        signatures(
                                parts.getFirst(),
                                each -> each.type() == SignaturePacket.DIRECT,
                                new byte[0]));
        SignaturePacket named =
                newest(
                        parts.stream()
                                .filter(part -> part.packet.type() == Packet.USER_ID)
                                .flatMap(this::certifications));
        long expires = Math.min(expiry(primary, direct), expiry(primary, named));
        List<Signer> signers = new ArrayList<>();
        if ((direct == null || !direct.forbidsSigning())
                && (named == null || !named.forbidsSigning())) {
            signers.add(new Signer(primary, owner, expires));
        }
        for (Part part : parts) {
            if (subkey(part) instanceof Key subkey
                    && binding(part, subkey) instanceof SignaturePacket binding) {
                signers.add(new Signer(subkey, owner, Math.min(expires, expiry(subkey, binding))));
            }
        }
        return signers;
    }

    private static @Nullable Key subkey(Part part) {
        return part.packet.type() == Packet.SUBKEY ? Key.of(part.packet) : null;
    }

    private Stream<SignaturePacket> certifications(Part userId) {
        byte[] name = userId.packet.body().array();
        return signatures(
                userId,
                each ->
                        each.type() >= SignaturePacket.FIRST_CERTIFICATION
                                && each.type() <= SignaturePacket.LAST_CERTIFICATION,
                Packet.joined(
                        ByteBuffer.allocate(5).put((byte) 0xb4).putInt(name.length).array(), name));
    }

    /** Returns the signature that makes a subkey one for signing; the subkey must confirm it. */
    private @Nullable SignaturePacket binding(Part part, Key subkey) {
        SignaturePacket binding =
                newest(
                        signatures(
                                part,
                                each -> each.type() == SignaturePacket.SUBKEY_BINDING,
                                subkey.hashed()));
        return binding != null
                        && !binding.forbidsSigning()
                        && binding.embedded() instanceof SignaturePacket back
                        && back.type() == SignaturePacket.PRIMARY_BINDING
                        && back.isBy(subkey, primary.hashed(), subkey.hashed())
                ? binding
                : null;
    }

    /** Returns those of a part's signatures that the primary key has made over it. */
    private Stream<SignaturePacket> signatures(
            Part part, Predicate<SignaturePacket> kind, byte[] hashed) {
        return part.signatures.stream()
                .filter(kind)
                .filter(each -> each.isBy(primary, primary.hashed(), hashed));
    }

    private static @Nullable SignaturePacket newest(Stream<SignaturePacket> signatures) {
        return signatures.max(Comparator.comparingLong(SignaturePacket::created)).orElse(null);
    }

    private static long expiry(Key key, @Nullable SignaturePacket signature) {
        return signature == null || signature.keyLifetime() == 0
                ? Long.MAX_VALUE
                : key.created() + signature.keyLifetime();
    }
}
