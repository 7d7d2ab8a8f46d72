package io.queztl.guests.stock;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.queztl.api.spec.Digest;
import io.queztl.guests.openpgp.GnuPg;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.tukaani.xz.LZMA2Options;
import org.tukaani.xz.XZOutputStream;

/** A Debian mirror on loopback, whose suites GnuPG signs. */
final class SignedMirror {
    private final Path root;
    private final GnuPg gpg;
    private final ServerSocket server;
    private final Map<String, String> indexes = new HashMap<>();

    /** Starts the server, and generates the keys {@code rsa}, {@code ed25519} and {@code weak}. */
    SignedMirror(Path folder) throws Exception {
        gpg = new GnuPg(folder);
        root = Files.createDirectory(folder.resolve("mirror"));
        server = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
        Thread.ofPlatform().daemon().name("signed-mirror").start(this::serve);
        generate("rsa", "rsa2048");
        generate("ed25519", "ed25519");
        generate("weak", "rsa1024");
    }

    private void serve() {
        while (!server.isClosed()) {
            try (Socket client = server.accept()) {
                client.setSoTimeout(60_000);
                answer(client);
            } catch (IOException e) {
                // The client went away, or the test is over.
            }
        }
    }

    private void answer(Socket client) throws IOException {
        BufferedReader in =
                new BufferedReader(new InputStreamReader(client.getInputStream(), US_ASCII));
        String path = null;
        for (String line; (line = in.readLine()) != null && !line.isEmpty(); ) {
            path = path == null ? URI.create(line.split(" ", -1)[1]).getPath().substring(1) : path;
        }
        byte[] body =
                path != null && Files.isRegularFile(file(path))
                        ? Files.readAllBytes(file(path))
                        : new byte[0];
        String head =
                "HTTP/1.1 %s\r\nContent-Length: %d\r\nConnection: close\r\n\r\n"
                        .formatted(body.length > 0 ? "200 OK" : "404 Not Found", body.length);
        client.getOutputStream().write(head.getBytes(US_ASCII));
        client.getOutputStream().write(body);
    }

    /** Generates a key, and exports it. */
    void generate(String name, String algorithm) throws Exception {
        gpg.run("--quick-generate-key", "<" + name + "@test>", algorithm, "sign", "never");
        export(name);
    }

    private void export(String name) throws Exception {
        gpg.run("--output", key(name + ".gpg").toString(), "--export", "<" + name + "@test>");
        gpg.run(
                "--armor",
                "--output",
                key(name + ".asc").toString(),
                "--export",
                "<" + name + "@test>");
    }

    /** Imports the revocation that GnuPG has made with a key, and exports the key again. */
    void revoke(String name) throws Exception {
        gpg.revoke("<" + name + "@test>");
        export(name);
    }

    String url() {
        return "http://127.0.0.1:" + server.getLocalPort();
    }

    Path file(String path) {
        return root.resolve(path);
    }

    /** An exported key: {@code NAME.gpg} or {@code NAME.asc}. */
    Path key(String file) {
        return root.resolveSibling(file);
    }

    /**
     * Adds a package as {@code pool/SUITE/NAME.deb}.
     *
     * @param fields further lines of its entry
     * @param files contents by name
     */
    void add(String suite, String name, String version, String fields, Map<String, String> files)
            throws IOException {
        Map<String, byte[]> contents = new HashMap<>();
        files.forEach((file, text) -> contents.put(file, text.getBytes(US_ASCII)));
        addBinary(suite, name, version, fields, contents);
    }

    /** Like {@link #add}, for files that are not text. */
    void addBinary(
            String suite, String name, String version, String fields, Map<String, byte[]> files)
            throws IOException {
        String path = "pool/%s/%s.deb".formatted(suite, name);
        Files.createDirectories(file("pool/" + suite));
        Map<String, byte[]> contents = new HashMap<>(files);
        contents.put("usr/share/doc/" + name + "/copyright", name.getBytes(US_ASCII));
        Path deb = DebFile.write(file(path), "", contents);
        String entry =
                "Package: %s\nVersion: %s\n%sDescription: one\n two\nFilename: %s\nSize: %d\nSHA256: %s\n\n"
                        .formatted(name, version, fields, path, Files.size(deb), sum(deb));
        indexes.merge(suite, entry, String::concat);
    }

    private static String sum(Path file) throws IOException {
        return Digest.of(Files.readAllBytes(file)).substring("sha256:".length());
    }

    /**
     * Writes a suite's indexes.
     *
     * @param fields further lines of its {@code InRelease}
     * @param options for GnuPG
     */
    void sign(String suite, String key, String fields, String... options) throws Exception {
        Path folder = file("dists/" + suite);
        Path index =
                Files.createDirectories(folder.resolve("main/binary-amd64")).resolve("Packages.xz");
        try (OutputStream out =
                new XZOutputStream(Files.newOutputStream(index), new LZMA2Options(0))) {
            out.write(indexes.getOrDefault(suite, "").getBytes(US_ASCII));
        }
        // A signature leaves out the trailing space, and the armor escapes the leading dash.
        Files.writeString(
                folder.resolve("Release"),
                "Codename: %s \n-Dash: yes\nAcquire-By-Hash: yes\n%sSHA256:\n %s %d %s\n"
                        .formatted(
                                suite,
                                fields,
                                sum(index),
                                Files.size(index),
                                folder.relativize(index)));
        List<String> arguments = new ArrayList<>(List.of(options));
        arguments.addAll(List.of("-u", "<" + key + "@test>", "-o", folder + "/InRelease"));
        arguments.addAll(List.of("--clearsign", folder + "/Release"));
        gpg.run(arguments.toArray(String[]::new));
    }

    void stop() throws Exception {
        server.close();
        gpg.stop();
    }
}
