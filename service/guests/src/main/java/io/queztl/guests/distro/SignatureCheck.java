package io.queztl.guests.distro;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.guests.registry.WebDownload;
import io.queztl.linux.Reasons;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Base64;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Verifies a publisher's detached OpenPGP signatures with the host's {@code gpgv}. */
final class SignatureCheck {
    /** Names a file of keys that are trusted in place of the publishers'. */
    static final String KEYRING = "QUEZTL_DISTRO_KEYRING";

    private static final int LIMIT_MINUTES = 10;

    private final Path gpgv;
    private final Path work;
    private final Path keys;
    private final String keyName;

    /** Null if every key of the file is trusted. */
    private final @Nullable String fingerprint;

    /**
     * Finds the program and fetches the key.
     *
     * @param work a folder for temporary files
     */
    SignatureCheck(
            Distro.Publisher publisher,
            Distro.Signing signing,
            Home home,
            WebDownload web,
            Path work)
            throws IOException {
        this.work = work;
        gpgv =
                Stream.of(home.environment().getOrDefault("PATH", "/usr/bin").split(":"))
                        .map(folder -> Path.of(folder, "gpgv"))
                        .filter(file -> file.isAbsolute() && Files.isExecutable(file))
                        .findFirst()
                        .orElseThrow(() ->
                                new CommandException(
                                        ErrorCode.HOST_FAILURE,
                                        "cannot verify the image's signature without gpgv; install the package gpgv or gnupg."));
        String own = home.environment().getOrDefault(KEYRING, "");
        fingerprint = own.isEmpty() ? signing.fingerprint() : null;
        keyName = own.isEmpty() ? "the key " + fingerprint : "a key in " + own;
        byte[] published;
        try {
            published =
                    binary(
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
        keys = Files.write(work.resolve("keys.gpg"), published);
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

    /** Removes the ASCII armor, if any, which gpgv does not accept for keys (RFC 9580, 6.2). */
    private static byte[] binary(byte[] keys) throws IOException {
        ByteArrayOutputStream packets = new ByteArrayOutputStream();
        StringBuilder block = null;
        for (String line : new String(keys, ISO_8859_1).lines().map(String::strip).toList()) {
            if (line.equals("-----BEGIN PGP PUBLIC KEY BLOCK-----")) {
                block = new StringBuilder();
            } else if (block != null && line.startsWith("-----END")) {
                try {
                    packets.writeBytes(Base64.getDecoder().decode(block.toString()));
                } catch (IllegalArgumentException e) {
                    throw new IOException("its ASCII armor is damaged", e);
                }
                block = null;
            } else if (block != null && !line.contains(":") && !line.startsWith("=")) {
                block.append(line);
            }
        }
        return packets.size() == 0 ? keys : packets.toByteArray();
    }

    /**
     * Verifies a file.
     *
     * @param source where the file is from
     * @throws CommandException if no trusted key has signed it
     */
    void verify(Path file, byte[] signature, URI source) throws IOException {
        Path detached = Files.write(work.resolve("signature"), signature);
        Path status = work.resolve("status");
        Process process =
                new ProcessBuilder(
                                gpgv.toString(),
                                "--homedir",
                                work.toString(),
                                "--status-fd",
                                "1",
                                "--keyring",
                                keys.toString(),
                                detached.toString(),
                                file.toString())
                        .redirectOutput(status.toFile())
                        .redirectError(ProcessBuilder.Redirect.DISCARD)
                        .start();
        try {
            if (!process.waitFor(LIMIT_MINUTES, TimeUnit.MINUTES)) {
                throw new IOException("gpgv did not finish");
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("interrupted", e);
        } finally {
            process.destroyForcibly();
        }
        List<String> lines = Files.readAllLines(status, ISO_8859_1);
        if (process.exitValue() != 0
                || lines.stream().noneMatch(this::isTrusted)
                || lines.stream().anyMatch(line -> line.startsWith("[GNUPG:] REVKEYSIG "))) {
            throw new CommandException(
                    ErrorCode.BAD_IMAGE,
                    "%s has no valid signature by %s; try again later, or use another mirror."
                            .formatted(source, keyName));
        }
    }

    /** The line of a valid signature ends with its primary key (GnuPG's doc/DETAILS). */
    private boolean isTrusted(String line) {
        return line.startsWith("[GNUPG:] VALIDSIG ")
                && (fingerprint == null || line.endsWith(" " + fingerprint));
    }
}
