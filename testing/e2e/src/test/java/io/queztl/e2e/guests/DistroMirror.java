package io.queztl.e2e.guests;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.Tool;
import io.queztl.testkit.Prerequisites;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.channels.WritableByteChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CopyOnWriteArrayList;

/**
 * A loopback server with the folders, checksum files and signatures of the distributions' servers.
 */
final class DistroMirror {
    private static final Map<String, String> IMAGES =
            Map.of(
                    "ubuntu:22.04",
                            "ubuntu/releases/jammy/release/ubuntu-22.04-server-cloudimg-amd64.img",
                    "ubuntu:24.04",
                            "ubuntu/releases/noble/release/ubuntu-24.04-server-cloudimg-amd64.img",
                    "debian:12", "images/cloud/bookworm/latest/debian-12-generic-amd64.qcow2",
                    "debian:13", "images/cloud/trixie/latest/debian-13-generic-amd64.qcow2",
                    "alpine",
                            "alpine/v3.24/releases/cloud/generic_alpine-3.24.1-x86_64-bios-cloudinit-r0.qcow2");

    /** The key that the user trusts, and another one. */
    static final String PUBLISHER = "publisher", STRANGER = "stranger";

    /** Each request for an image: the first byte that it asked for. */
    final List<Long> downloads = new CopyOnWriteArrayList<>();

    /** The server breaks the connection at this byte of an image. */
    volatile long breakAt = Long.MAX_VALUE;

    volatile boolean servesRanges = true;

    private final Path folder;
    private final Path root;
    private final Path gnupg;
    private final HttpServer server;

    DistroMirror(Path folder) throws Exception {
        for (String tool : List.of("gpg", "gpg-agent")) {
            Prerequisites.require(Files.exists(Tool.find(tool)), tool + " is not installed");
        }
        this.folder = folder;
        root = Files.createDirectories(folder.resolve("mirror"));
        gnupg = Files.createTempDirectory(folder, "g");
        for (String key : List.of(PUBLISHER, STRANGER)) {
            gpg("--passphrase", "", "--quick-generate-key", key, "ed25519", "sign", "never");
            gpg("--armor", "--output", root + "/" + key + ".asc", "--export", key);
        }
        server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        server.createContext("/", this::serve);
        server.start();
    }

    private String gpg(String... arguments) throws Exception {
        ProcessBuilder gpg =
                new ProcessBuilder("gpg", "--homedir", gnupg.toString(), "--batch", "--yes");
        gpg.command().addAll(List.of(arguments));
        return Tool.run(gpg);
    }

    String fingerprint(String key) throws Exception {
        return gpg("--with-colons", "--fingerprint", key)
                .replaceFirst("(?s).*?fpr:+(\\w+):.*", "$1");
    }

    String url() {
        return "http://127.0.0.1:" + server.getAddress().getPort();
    }

    /** Returns a user with an empty cache, all of whose distributions and keys come from here. */
    OwnFolders user() {
        List<String> launcher =
                new ArrayList<>(
                        List.of(
                                "env",
                                "XDG_CACHE_HOME=" + folder.resolve("cache"),
                                "QUEZTL_AOT=off",
                                "no_proxy=*",
                                "QUEZTL_UBUNTU_MIRROR=" + url() + "/ubuntu",
                                "QUEZTL_DEBIAN_MIRROR=" + url() + "/moved/images/cloud/",
                                "QUEZTL_ALPINE_MIRROR=" + url() + "/alpine",
                                "QUEZTL_DISTRO_KEYRING=" + root.resolve(PUBLISHER + ".asc")));
        launcher.addAll(Queztl.command());
        return new OwnFolders(folder, launcher);
    }

    /** Serves an image, and leaves the checksums and signatures as they are. */
    Path replace(String distro, Path image) throws IOException {
        Path file = root.resolve(Objects.requireNonNull(IMAGES.get(distro)));
        Files.createDirectories(file.resolveSibling(""));
        Files.deleteIfExists(file);
        return Files.createSymbolicLink(file, image);
    }

    /** Serves an image with its checksum, and with a signature if the real server has one. */
    void publish(String distro, Path image, String key) throws Exception {
        Path file = replace(distro, image);
        boolean ubuntu = distro.startsWith("ubuntu");
        String sum = Tool.run(ubuntu ? "sha256sum" : "sha512sum", file.toString()).split(" ", 2)[0];
        if (distro.equals("alpine")) {
            Files.writeString(Path.of(file + ".sha512"), sum + "\n");
            gpg("-u", key, "--armor", "--output", file + ".asc", "--detach-sign", file.toString());
            return;
        }
        Path list = file.resolveSibling(ubuntu ? "SHA256SUMS" : "SHA512SUMS");
        String name = (ubuntu ? " *" : "  ") + file.getFileName();
        Files.write(list, List.of("0".repeat(sum.length()) + name + ".manifest", sum + name));
        if (ubuntu) {
            gpg("-u", key, "--armor", "--output", list + ".gpg", "--detach-sign", list.toString());
        }
    }

    private void serve(HttpExchange exchange) throws IOException {
        try (exchange) {
            String path = exchange.getRequestURI().getPath();
            Path file = root.resolve(path.substring(1)).normalize();
            if (path.startsWith("/moved/")) {
                exchange.getResponseHeaders().set("Location", path.substring("/moved".length()));
                exchange.sendResponseHeaders(302, -1);
            } else if (file.startsWith(root) && Files.isRegularFile(file)) {
                send(exchange, file);
            } else {
                exchange.sendResponseHeaders(404, -1);
            }
        }
    }

    private void send(HttpExchange exchange, Path file) throws IOException {
        String range = servesRanges ? exchange.getRequestHeaders().getFirst("Range") : null;
        long from = range == null ? 0 : Long.parseLong(range.replaceAll("\\D", ""));
        long size = Files.size(file);
        long end = Math.min(size, breakAt);
        if (Files.isSymbolicLink(file)) {
            downloads.add(from);
        }
        if (from >= size) {
            exchange.sendResponseHeaders(416, -1);
            return;
        }
        if (range != null) {
            exchange.getResponseHeaders()
                    .set("Content-Range", "bytes %d-%d/%d".formatted(from, size - 1, size));
        }
        exchange.sendResponseHeaders(range == null ? 200 : 206, size - from);
        try (FileChannel in = FileChannel.open(file)) {
            WritableByteChannel out = Channels.newChannel(exchange.getResponseBody());
            while (from < end) {
                from += in.transferTo(from, end - from, out);
            }
        }
        if (end < size) {
            exchange.getResponseBody().flush();
            throw new IOException("the test breaks the connection");
        }
    }

    void stop() throws Exception {
        server.stop(0);
        Tool.run("gpgconf", "--homedir", gnupg.toString(), "--kill", "gpg-agent");
    }
}
