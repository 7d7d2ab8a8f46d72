package io.queztl.guests.distro;

import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import java.net.URI;
import java.net.URISyntaxException;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * A distribution that {@code --distro} names: where its official cloud image is, and how that is
 * verified. All images are qcow2 files with cloud-init.
 *
 * @param folder the image's folder on the publisher's server
 * @param file the image's name in that folder
 */
public record Distro(String name, Publisher publisher, String folder, String file) {
    private static final Publisher UBUNTU =
            new Publisher(
                    "ubuntu",
                    "https://cloud-images.ubuntu.com/",
                    "sha256",
                    "SHA256SUMS",
                    new Signing(
                            Signed.CHECKSUMS,
                            ".gpg",
                            "D2EB44626FDDC30B513D5BB71A5D6C4C7DB87C81",
                            "https://keyserver.ubuntu.com/pks/lookup?op=get&search=0xD2EB44626FDDC30B513D5BB71A5D6C4C7DB87C81"));
    private static final Publisher DEBIAN =
            new Publisher(
                    "debian",
                    "https://cloud.debian.org/images/cloud/",
                    "sha512",
                    "SHA512SUMS",
                    null);
    private static final Publisher ALPINE =
            new Publisher(
                    "alpine",
                    "https://dl-cdn.alpinelinux.org/alpine/",
                    "sha512",
                    null,
                    new Signing(
                            Signed.IMAGE,
                            ".asc",
                            "F26ADFADBAE702EF7AF637459DA7EF23BFFCDF22",
                            "https://alpinelinux.org/keys/tomalok.asc"));

    /** All distributions. Alpine has no fixed name for its latest image. */
    public static final List<Distro> ALL =
            List.of(
                    new Distro(
                            "ubuntu:22.04",
                            UBUNTU,
                            "releases/jammy/release/",
                            "ubuntu-22.04-server-cloudimg-amd64.img"),
                    new Distro(
                            "ubuntu:24.04",
                            UBUNTU,
                            "releases/noble/release/",
                            "ubuntu-24.04-server-cloudimg-amd64.img"),
                    new Distro(
                            "debian:12",
                            DEBIAN,
                            "bookworm/latest/",
                            "debian-12-generic-amd64.qcow2"),
                    new Distro(
                            "debian:13", DEBIAN, "trixie/latest/", "debian-13-generic-amd64.qcow2"),
                    new Distro(
                            "alpine",
                            ALPINE,
                            "v3.24/releases/cloud/",
                            "generic_alpine-3.24.1-x86_64-bios-cloudinit-r0.qcow2"));

    /**
     * What the releases of a distribution have in common.
     *
     * @param name also the images' default user, and the guest's default host name
     * @param server the URL that a mirror replaces
     * @param algorithm of the checksums: {@code sha256} or {@code sha512}
     * @param checksums the list of a folder's checksums; null if each image has its own file, which
     *     ends in the algorithm's name
     * @param signing null if the publisher signs nothing
     */
    public record Publisher(
            String name,
            String server,
            String algorithm,
            @Nullable String checksums,
            @Nullable Signing signing) {
        /** Returns the environment variable that names a mirror. */
        public String mirrorVariable() {
            return "QUEZTL_%s_MIRROR".formatted(name.toUpperCase(Locale.ROOT));
        }
    }

    /** The file that a signature covers. */
    public enum Signed {
        CHECKSUMS,
        IMAGE
    }

    /**
     * A publisher's detached OpenPGP signatures.
     *
     * @param suffix is added to the name of the signed file
     * @param fingerprint of the primary key; the key's server need not be trusted
     */
    public record Signing(Signed covers, String suffix, String fingerprint, String keyUrl) {}

    /**
     * Returns the distribution of a name.
     *
     * @throws CommandException if there is none
     */
    public static Distro named(String name) {
        for (Distro distro : ALL) {
            if (distro.name.equals(name)) {
                return distro;
            }
        }
        throw CommandException.usage(
                "unknown distribution '%s'; expected one of %s."
                        .formatted(
                                name, String.join(", ", ALL.stream().map(Distro::name).toList())));
    }

    /**
     * Returns the image's URL, on the user's mirror if one is set.
     *
     * @throws CommandException if the mirror cannot be used
     */
    public URI url(Home home) {
        String variable = publisher.mirrorVariable();
        String mirror = home.environment().getOrDefault(variable, "");
        String server = mirror.isEmpty() ? publisher.server : mirror.replaceFirst("/*$", "/");
        URI url = parse(server + folder + file);
        if (url == null) {
            throw CommandException.usage(
                    "%s must be the http:// or https:// URL of a folder, without a login, such as %s."
                            .formatted(variable, publisher.server));
        }
        boolean loopback = url.getHost().matches("localhost|127(\\.[0-9]{1,3}){3}|\\[::1]");
        if (publisher.signing == null && url.getScheme().equals("http") && !loopback) {
            throw CommandException.usage(
                    "%s must be an https:// URL, because the images of %s have no signature."
                            .formatted(variable, name));
        }
        return url;
    }

    private static @Nullable URI parse(String text) {
        try {
            URI url = new URI(text);
            return text.matches("https?://[^?#@]*")
                            && url.getHost() != null
                            && url.getPort() <= 0xffff
                    ? url
                    : null;
        } catch (URISyntaxException e) {
            return null;
        }
    }
}
