package io.queztl.e2e.support;

import com.sun.net.httpserver.HttpServer;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.Instant;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.stream.Stream;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;
import org.apache.commons.compress.archivers.tar.TarConstants;

/**
 * Small images under the names that the documentation uses. They are pulled from a server in this
 * JVM; then the file that says which image a name is gets the name that the examples have.
 */
public final class ExampleImages {
    private static final String ALPINE = "docker.io/library/alpine:3.20";
    private static final String UBUNTU = "docker.io/library/ubuntu:22.04";
    private static final List<String> NAMES = List.of(ALPINE, UBUNTU, "registry.example/team/os:1");
    private static final List<String> STAND_INS =
            List.of(ALPINE, UBUNTU, "docker.io/library/busybox:1.36");

    private static final List<String> PROGRAMS =
            List.of(
                    "sh", "ls", "id", "wc", "cat", "head", "grep", "uname", "env", "pwd", "touch",
                    "sleep", "httpd", "wget", "ip");

    private static final String MANIFEST = "application/vnd.oci.image.manifest.v1+json";

    private static long lastSecond;

    private ExampleImages() {}

    /** Returns a time for the files of a layer that no other layer of this JVM has. */
    private static synchronized FileTime newTime() {
        lastSecond = Math.max(lastSecond + 1, Instant.now().getEpochSecond());
        return FileTime.from(Instant.ofEpochSecond(lastSecond));
    }

    /** Serves one new image by any name, at a free port of this host. */
    public static HttpServer serve(Path busybox) throws IOException {
        return serve(layer(Files.readAllBytes(busybox), newTime(), PROGRAMS));
    }

    private static HttpServer serve(byte[] layer) throws IOException {
        Map<String, byte[]> files = new HashMap<>();
        String sum = digest(layer);
        String config =
                """
                {"os":"linux","architecture":"amd64","config":{"Env":["PATH=/bin:/sbin"],
                "Cmd":["/bin/sh"]},"rootfs":{"type":"layers","diff_ids":["%s"]}}\
                """
                        .formatted(sum);
        byte[] bytes = config.getBytes(StandardCharsets.UTF_8);
        String manifest =
                """
                {"schemaVersion":2,"mediaType":"%s","config":{"size":%d,"digest":"%s",
                "mediaType":"application/vnd.oci.image.config.v1+json"},"layers":[{"size":%d,
                "digest":"%s","mediaType":"application/vnd.oci.image.layer.v1.tar"}]}\
                """
                        .formatted(MANIFEST, bytes.length, digest(bytes), layer.length, sum);
        files.put(sum, layer);
        files.put(digest(bytes), bytes);
        files.put("1", manifest.getBytes(StandardCharsets.UTF_8));
        HttpServer server =
                HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        server.createContext(
                "/",
                exchange -> {
                    String path = exchange.getRequestURI().getPath();
                    byte[] body = files.get(path.substring(path.lastIndexOf('/') + 1));
                    exchange.getResponseHeaders().set("Content-Type", MANIFEST);
                    exchange.sendResponseHeaders(
                            body == null ? 404 : 200, body == null ? -1 : body.length);
                    try (OutputStream out = exchange.getResponseBody()) {
                        out.write(body == null ? new byte[0] : body);
                    }
                });
        server.start();
        return server;
    }

    /**
     * Puts them into a cache.
     *
     * @param cache what {@code XDG_CACHE_HOME} is in {@code environment}
     */
    public static void pull(Path cache, Path busybox, Map<String, String> environment)
            throws IOException, InterruptedException {
        pull(serve(busybox), cache, NAMES, environment);
    }

    /** Like {@link #pull}, for the manual's transcripts: these images have all of busybox. */
    public static void pullStandIns(Path cache, Path busybox, Map<String, String> environment)
            throws IOException, InterruptedException {
        List<String> programs =
                Tool.run("/bin/busybox", "--list")
                        .lines()
                        .filter(program -> !program.equals("busybox"))
                        .toList();
        byte[] layer = layer(Files.readAllBytes(busybox), newTime(), programs);
        pull(serve(layer), cache, STAND_INS, environment);
    }

    private static void pull(
            HttpServer server, Path cache, List<String> references, Map<String, String> environment)
            throws IOException, InterruptedException {
        try {
            pull("127.0.0.1:" + server.getAddress().getPort() + "/example:1", environment);
        } finally {
            server.stop(0);
        }
        rename(cache.resolve("queztl/images/names"), references);
    }

    private static void pull(String image, Map<String, String> environment)
            throws IOException, InterruptedException {
        ProcessBuilder builder = new ProcessBuilder(Queztl.command("image", "pull", image));
        builder.environment().putAll(environment);
        Tool.run(builder);
    }

    private static void rename(Path names, List<String> references) throws IOException {
        List<Path> files;
        try (Stream<Path> all = Files.list(names)) {
            files = all.toList();
        }
        for (Path file : files) {
            Properties name = new Properties();
            try (InputStream in = Files.newInputStream(file)) {
                name.load(in);
            }
            for (String reference : references) {
                name.setProperty("reference", reference);
                String sum = digest(reference.getBytes(StandardCharsets.UTF_8)).substring(7);
                try (OutputStream out = Files.newOutputStream(names.resolve(sum + ".properties"))) {
                    name.store(out, null);
                }
            }
            Files.delete(file);
        }
    }

    /**
     * Returns a layer with busybox as its programs. It is always the same, so that tests share its
     * disk and its cached guests.
     */
    public static byte[] layer(byte[] busybox) throws IOException {
        return layer(busybox, FileTime.from(Instant.parse("2026-01-01T00:00:00Z")), PROGRAMS);
    }

    private static byte[] layer(byte[] busybox, FileTime modified, List<String> programs)
            throws IOException {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (TarArchiveOutputStream tar =
                new TarArchiveOutputStream(bytes) {
                    @Override
                    public void putArchiveEntry(TarArchiveEntry entry) throws IOException {
                        entry.setModTime(modified);
                        super.putArchiveEntry(entry);
                    }
                }) {
            file(tar, "bin/busybox", busybox);
            for (String program : programs) {
                TarArchiveEntry link = new TarArchiveEntry("bin/" + program, TarConstants.LF_LINK);
                link.setLinkName("bin/busybox");
                tar.putArchiveEntry(link);
                tar.closeArchiveEntry();
            }
            file(
                    tar,
                    "bin/bash",
                    "#!/bin/sh\nexec /bin/sh \"$@\"\n".getBytes(StandardCharsets.UTF_8));
            file(
                    tar,
                    "sbin/init",
                    "#!/bin/sh\necho The init of the image\nexec /bin/busybox poweroff -f\n"
                            .getBytes(StandardCharsets.UTF_8));
            file(tar, "etc/passwd", "root:x:0:0::/root:/bin/sh\n".getBytes(StandardCharsets.UTF_8));
        }
        return bytes.toByteArray();
    }

    private static void file(TarArchiveOutputStream tar, String name, byte[] content)
            throws IOException {
        TarArchiveEntry entry = new TarArchiveEntry(name);
        entry.setSize(content.length);
        entry.setMode(0755);
        tar.putArchiveEntry(entry);
        tar.write(content);
        tar.closeArchiveEntry();
    }

    private static String digest(byte[] bytes) {
        try {
            MessageDigest sum = MessageDigest.getInstance("SHA-256");
            return "sha256:" + HexFormat.of().formatHex(sum.digest(bytes));
        } catch (NoSuchAlgorithmException e) {
            throw new AssertionError(e);
        }
    }
}
