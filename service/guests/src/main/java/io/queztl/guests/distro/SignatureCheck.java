package io.queztl.guests.distro;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.guests.openpgp.Keyring;
import io.queztl.guests.registry.WebDownload;
import io.queztl.linux.Reasons;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Verifies a publisher's detached OpenPGP signatures. */
final class SignatureCheck {
    /** Names a file of keys that are trusted in place of the publishers'. */
    static final String KEYRING = "QUEZTL_DISTRO_KEYRING";

    private final Keyring keys = new Keyring();
    private final String keyName;

    /** Null if every key of the file is trusted. */
    private final @Nullable String fingerprint;

    /** Fetches the key. */
    SignatureCheck(Distro.Publisher publisher, Distro.Signing signing, Home home, WebDownload web) {
        String own = home.environment().getOrDefault(KEYRING, "");
        fingerprint = own.isEmpty() ? signing.fingerprint() : null;
        keyName = own.isEmpty() ? "the key " + fingerprint : "a key in " + own;
        try {
            keys.add(
                    own.isEmpty()
                            ? key(publisher, signing, home, web)
                            : Files.readAllBytes(Path.of(own)));
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "cannot get %s: %s; set %s to a file with the publisher's key."
                            .formatted(keyName, Reasons.of(e), KEYRING),
                    e);
        }
    }

    /**
     * Only the key's server knows of a revocation, but a host that needs a mirror may not reach it.
     */
    private static byte[] key(
            Distro.Publisher publisher, Distro.Signing signing, Home home, WebDownload web)
            throws IOException {
        boolean mirrored =
                !home.environment().getOrDefault(publisher.mirrorVariable(), "").isEmpty();
        try (InputStream shipped =
                SignatureCheck.class.getResourceAsStream(publisher.name() + ".asc")) {
            return mirrored && shipped != null
                    ? shipped.readAllBytes()
                    : web.document(URI.create(signing.keyUrl()));
        }
    }

    /**
     * Verifies a file.
     *
     * @param source where the file is from
     * @throws CommandException if no trusted key has signed it
     */
    void verify(Path file, byte[] signature, URI source) throws IOException {
        Set<String> signers = keys.signers(file, signature);
        if (fingerprint == null ? signers.isEmpty() : !signers.contains(fingerprint)) {
            throw new CommandException(
                    ErrorCode.BAD_IMAGE,
                    "%s has no valid signature by %s; try again later, or use another mirror."
                            .formatted(source, keyName));
        }
    }
}
