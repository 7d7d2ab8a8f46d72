package io.queztl.docker.image;

import io.queztl.api.spec.Digest;
import io.queztl.api.spec.ImageReference;
import io.queztl.base.CommandException;
import io.queztl.base.json.Json;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.http.Fields;
import io.queztl.docker.http.HttpExchange;
import io.queztl.docker.http.JsonLines;
import io.queztl.docker.http.Routes;
import io.queztl.docker.request.Limit;
import io.queztl.guests.oci.DiskFolder;
import io.queztl.guests.oci.ImageStore;
import io.queztl.guests.oci.OneLayer;
import io.queztl.vmm.boot.AnyCompression;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.DigestInputStream;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;
import org.jspecify.annotations.Nullable;

/** {@code docker save}, {@code load} and {@code import}: images in archives. */
public final class ImageArchives {
    private static final String MANIFEST = "manifest.json";

    private final StoredImages images;

    ImageArchives(StoredImages images) {
        this.images = images;
    }

    public static void addTo(Routes routes, StoredImages images) {
        ImageArchives all = new ImageArchives(images);
        routes.add("POST", "/images/load", all::load);
        routes.add(
                "GET",
                "/images/get",
                exchange -> all.save(exchange, exchange.query("names").split("\n")));
        routes.add(
                "GET",
                "/images/{name*}/get",
                exchange -> all.save(exchange, exchange.name("name")));
    }

    // ---- out

    /** Each image has one layer, with all its files. */
    private void save(HttpExchange exchange, String... names) throws DockerException, IOException {
        List<StoredImages.Stored> requested = new ArrayList<>();
        for (String name : names) {
            requested.add(images.get(name));
        }
        try (ArchiveFolder folder = new ArchiveFolder(images.home());
                OutputStream out = exchange.stream("application/x-tar");
                TarArchiveOutputStream tar = DiskFolder.archive(out)) {
            Path layer = folder.newFile();
            List<Map<String, Object>> manifest = new ArrayList<>();
            for (int i = 0; i < requested.size(); i++) {
                manifest.add(save(requested.get(i), names[i], layer, tar));
            }
            add(tar, MANIFEST, Json.write(manifest).getBytes(StandardCharsets.UTF_8));
        }
    }

    private static Map<String, Object> save(
            StoredImages.Stored image, String word, Path layer, TarArchiveOutputStream tar)
            throws IOException {
        String sum = OneLayer.pack(image.image(), Files.newOutputStream(layer));
        byte[] config = OneLayer.config(image.image(), sum);
        String file = StoredImages.id(config).substring(7) + ".json";
        add(tar, file, config);
        String name = sum.substring(sum.indexOf(':') + 1) + "/layer.tar";
        TarArchiveEntry entry = new TarArchiveEntry(name);
        entry.setSize(Files.size(layer));
        tar.putArchiveEntry(entry);
        Files.copy(layer, tar);
        tar.closeArchiveEntry();
        String digits = word.replaceFirst("^sha256:", "");
        boolean named = !image.id().startsWith("sha256:" + digits) && word.indexOf('@') < 0;
        Map<String, Object> line = new LinkedHashMap<>();
        line.put("Config", file);
        line.put(
                "RepoTags",
                named
                        ? List.of(StoredImages.familiar(ImageReference.parse(word).toString()))
                        : List.of());
        line.put("Layers", List.of(name));
        return line;
    }

    private static void add(TarArchiveOutputStream tar, String name, byte[] bytes)
            throws IOException {
        TarArchiveEntry entry = new TarArchiveEntry(name);
        entry.setSize(bytes.length);
        tar.putArchiveEntry(entry);
        tar.write(bytes);
        tar.closeArchiveEntry();
    }

    // ---- in

    private void load(HttpExchange exchange) throws DockerException, IOException {
        try (ArchiveFolder folder = new ArchiveFolder(images.home());
                InputStream in = AnyCompression.open(exchange.body())) {
            SavedArchive archive = SavedArchive.unpack(in, folder);
            exchange.body().transferTo(OutputStream.nullOutputStream());
            try (OutputStream out = exchange.stream("application/json")) {
                try {
                    load(archive, out);
                } catch (CommandException | DockerException e) {
                    JsonLines.write(out, DockerException.streamError(e));
                }
            }
        }
    }

    /** Creates an image from an archive of files; the query supplies its configuration. */
    void importFiles(HttpExchange exchange) throws DockerException, IOException {
        if (!exchange.query("fromSrc").equals("-")) {
            throw new DockerException(
                    DockerException.NOT_IMPLEMENTED,
                    "importing from a URL is not supported; download the archive, and name its file or '-'.");
        }
        StageConfig config = new StageConfig(new Fields(Map.of()));
        config.change(exchange.query("changes"));
        try (ArchiveFolder folder = new ArchiveFolder(images.home());
                InputStream in = AnyCompression.open(exchange.body())) {
            MessageDigest sum = Digest.start();
            Path layer = folder.store(new DigestInputStream(in, sum));
            byte[] document = config.document("", exchange.query("message"), Digest.end(sum));
            String id = StoredImages.id(document);
            String repository = exchange.query("repo");
            ImageReference name =
                    repository.isEmpty()
                            ? ImageReference.parse("loaded@" + id)
                            : StoredImages.reference(repository, exchange.query("tag"));
            images.store().make(document, List.of(layer), name);
            try (OutputStream out = exchange.stream("application/json")) {
                JsonLines.write(out, Map.of("status", id));
            }
        }
    }

    private void load(SavedArchive archive, OutputStream out) throws DockerException, IOException {
        Object manifest;
        try {
            manifest =
                    Json.parse(
                            new String(archive.document(MANIFEST), StandardCharsets.UTF_8),
                            Limit.JSON_VALUES.value());
        } catch (Json.SyntaxException e) {
            throw new DockerException(
                    DockerException.BAD_REQUEST,
                    "%s is not valid JSON: %s".formatted(MANIFEST, e.getMessage()));
        }
        Map<String, @Nullable Object> all = new LinkedHashMap<>();
        all.put("images", manifest);
        for (Fields image : new Fields(all).objects("images")) {
            byte[] config = archive.document(image.text("Config"));
            List<String> names = new ArrayList<>(image.texts("RepoTags"));
            if (names.isEmpty()) {
                names.add("loaded@" + StoredImages.id(config));
            }
            List<Path> layers = new ArrayList<>();
            for (String layer : image.texts("Layers")) {
                layers.add(archive.file(layer));
            }
            ImageStore.Image created =
                    images.store().make(config, layers, ImageReference.parse(names.getFirst()));
            for (String name : names) {
                images.store().name(created, ImageReference.parse(name));
                String text =
                        name.indexOf('@') > 0
                                ? "Loaded image ID: " + StoredImages.id(config)
                                : "Loaded image: " + name;
                JsonLines.write(out, Map.of("stream", text + "\n"));
            }
        }
    }
}
