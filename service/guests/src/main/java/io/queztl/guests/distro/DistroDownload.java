package io.queztl.guests.distro;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.queztl.api.spec.Digest;
import io.queztl.base.files.Home;
import io.queztl.guests.registry.WebDownload;
import java.io.IOException;
import java.io.OutputStream;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.DigestOutputStream;
import java.security.MessageDigest;
import org.jspecify.annotations.Nullable;

/** Downloads and verifies the image of a distribution. The server is not trusted. */
final class DistroDownload {
    private static final long MAX_BYTES = 4L << 30;

    private final Distro distro;
    private final URI url;
    private final WebDownload web;
    private final Path work;
    private final @Nullable SignatureCheck signatures;

    /**
     * @param work a folder for temporary files
     */
    DistroDownload(Distro distro, Home home, WebDownload web, Path work) {
        this.distro = distro;
        this.web = web;
        this.work = work;
        url = distro.url(home);
        Distro.Signing signing = distro.publisher().signing();
        signatures =
                signing == null ? null : new SignatureCheck(distro.publisher(), signing, home, web);
    }

    /** Returns the published checksum of the image, as a {@link Digest}. */
    String checksum() throws IOException {
        String algorithm = distro.publisher().algorithm();
        String list = distro.publisher().checksums();
        URI source = url.resolve(list != null ? list : distro.file() + "." + algorithm);
        byte[] text = web.document(source);
        verify(Distro.Signed.CHECKSUMS, Files.write(work.resolve("checksums"), text), source);
        for (String line : new String(text, ISO_8859_1).lines().toList()) {
            String[] fields = line.strip().split("\\s+\\*?", 2);
            String digest = algorithm + ":" + fields[0];
            if (Digest.isOne(digest)
                    && (list == null || fields.length == 2 && fields[1].equals(distro.file()))) {
                return digest;
            }
        }
        throw new IOException("%s has no checksum of %s".formatted(source, distro.file()));
    }

    /** Completes a partial download, and verifies it. A file with another checksum is deleted. */
    void fetch(String checksum, Path part) throws IOException {
        // What an earlier command has left may be damaged, so that gets a second attempt.
        for (int attempts = Files.exists(part) ? 2 : 1; attempts > 0; attempts--) {
            web.resume(url, part, MAX_BYTES);
            MessageDigest sum = Digest.start(checksum);
            try (OutputStream out = new DigestOutputStream(OutputStream.nullOutputStream(), sum)) {
                Files.copy(part, out);
            }
            if (Digest.end(sum).equals(checksum)) {
                verify(Distro.Signed.IMAGE, part, url);
                return;
            }
            Files.delete(part);
        }
        throw new IOException(url + " does not match its published checksum");
    }

    private void verify(Distro.Signed kind, Path file, URI source) throws IOException {
        Distro.Signing signing = distro.publisher().signing();
        if (signatures != null && signing != null && signing.covers() == kind) {
            signatures.verify(file, web.document(URI.create(source + signing.suffix())), source);
        }
    }
}
