package io.queztl.docker.image;

import io.queztl.api.spec.Digest;
import io.queztl.api.spec.ImageReference;
import io.queztl.base.CommandException;
import io.queztl.base.json.Json;
import io.queztl.docker.build.StageConfig;
import io.queztl.docker.container.Containers;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.http.Fields;
import io.queztl.docker.http.HttpExchange;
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

    private ImageArchives(StoredImages images) {
        this.images = images;
    }

    public static void addTo(Routes routes, Containers containers) {
        ImageArchives all = new ImageArchives(containers.images());
        routes.add("POST", "/images/load", all::load);
        routes.add("GET", "/images/get", call -> all.save(call, call.query("names").split("\n")));
        routes.add("GET", "/images/{name*}/get", call -> all.save(call, call.name("name")));
    }

    // ---- out

    /** Each image has one layer, with all its files. */
    private void save(HttpExchange call, String... names) throws DockerException, IOException {
        List<StoredImages.Stored> wanted = new ArrayList<>();
        for (String name : names) {
            wanted.add(images.get(name));
        }
        try (ArchiveFolder folder = new ArchiveFolder();
                OutputStream out = call.stream("application/x-tar");
                TarArchiveOutputStream tar = DiskFolder.archive(out)) {
            Path layer = folder.newFile();
            List<Map<String, Object>> manifest = new ArrayList<>();
            for (int i = 0; i < wanted.size(); i++) {
                manifest.add(save(wanted.get(i), names[i], layer, tar));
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
        long _ = Files.copy(layer, tar);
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

    private void load(HttpExchange call) throws DockerException, IOException {
        try (ArchiveFolder folder = new ArchiveFolder();
                InputStream in = AnyCompression.open(call.body())) {
            SavedArchive archive = SavedArchive.unpack(in, folder);
            call.body().transferTo(OutputStream.nullOutputStream());
            try (OutputStream out = call.stream("application/json")) {
                try {
                    load(archive, out);
                } catch (CommandException | DockerException e) {
                    ImageRoutes.say(out, DockerException.told(e));
                }
            }
        }
    }

    /** Makes an image of files alone; what its program is, the client says beside them. */
    static void importFiles(HttpExchange call) throws DockerException, IOException {
        if (!call.query("fromSrc").equals("-")) {
            throw new DockerException(
                    DockerException.UNKNOWN_HERE,
                    "images are imported of files that the client sends: fetch the archive, and"
                            + " name its file or '-'.");
        }
        StageConfig config = new StageConfig(new Fields(Map.of()));
        config.change(call.query("changes"));
        try (ArchiveFolder folder = new ArchiveFolder();
                InputStream in = AnyCompression.open(call.body())) {
            MessageDigest sum = Digest.start();
            Path layer = folder.store(new DigestInputStream(in, sum));
            byte[] document = config.document("", call.query("message"), Digest.end(sum));
            String id = StoredImages.id(document);
            String repository = call.query("repo");
            ImageReference name =
                    repository.isEmpty()
                            ? ImageReference.parse("loaded@" + id)
                            : StoredImages.reference(repository, call.query("tag"));
            ImageStore.Image _ = StoredImages.store().make(document, List.of(layer), name);
            try (OutputStream out = call.stream("application/json")) {
                ImageRoutes.say(out, Map.of("status", id));
            }
        }
    }

    private static void load(SavedArchive archive, OutputStream out)
            throws DockerException, IOException {
        Object manifest;
        try {
            manifest =
                    Json.parse(
                            new String(archive.document(MANIFEST), StandardCharsets.UTF_8),
                            Limit.JSON_VALUES.value());
        } catch (Json.SyntaxException e) {
            throw new DockerException(
                    DockerException.BAD, "%s is no JSON: %s".formatted(MANIFEST, e.getMessage()));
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
            ImageStore.Image made =
                    StoredImages.store()
                            .make(config, layers, ImageReference.parse(names.getFirst()));
            for (String name : names) {
                StoredImages.store().name(made, ImageReference.parse(name));
                String said =
                        name.indexOf('@') > 0
                                ? "Loaded image ID: " + StoredImages.id(config)
                                : "Loaded image: " + name;
                ImageRoutes.say(out, Map.of("stream", said + "\n"));
            }
        }
    }
}
