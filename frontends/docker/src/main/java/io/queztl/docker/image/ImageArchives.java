package io.queztl.docker.image;

import io.queztl.api.request.Limit;
import io.queztl.api.spec.ImageReference;
import io.queztl.base.CommandException;
import io.queztl.base.json.Json;
import io.queztl.base.json.JsonObject;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.http.HttpExchange;
import io.queztl.docker.http.JsonLines;
import io.queztl.docker.http.Routes;
import io.queztl.guests.oci.ImageStore;
import io.queztl.guests.oci.ImageWork;
import io.queztl.guests.registry.WebFile;
import io.queztl.linux.Reasons;
import io.queztl.vmm.boot.AnyCompression;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** {@code docker save}, {@code load} and {@code import}: images in archives. */
public final class ImageArchives {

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

    private void save(HttpExchange exchange, String... names) throws DockerException, IOException {
        try (ImageWork work = images.store().work()) {
            ArchiveWriter archive = new ArchiveWriter();
            for (String word : withAllTags(names)) {
                StoredImages.Stored image = images.get(word);
                String digits = word.replaceFirst("^sha256:", "");
                boolean named = !image.id().startsWith("sha256:" + digits) && word.indexOf('@') < 0;
                try {
                    archive.add(
                            work.export(image.image()), named ? ImageReference.parse(word) : null);
                } catch (IOException e) {
                    throw new DockerException(
                            DockerException.FAILED,
                            "cannot save image %s: %s.".formatted(word, Reasons.withFile(e)));
                }
            }
            archive.write(exchange.stream("application/x-tar"));
        }
    }

    /** A repository without a tag stands for all of its tags. */
    private List<String> withAllTags(String... words) throws IOException {
        List<String> known = images.list().stream().flatMap(each -> each.names().stream()).toList();
        List<String> all = new ArrayList<>();
        for (String word : words) {
            String repository = StoredImages.familiar(word);
            List<String> tags =
                    known.stream()
                            .filter(name -> name.replaceFirst(":[^:/]*$", "").equals(repository))
                            .toList();
            all.addAll(tags.isEmpty() ? List.of(word) : tags);
        }
        return all;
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
        StageConfig config = new StageConfig(new JsonObject(Map.of()));
        config.change(exchange.query("changes"));
        Map<String, @Nullable Object> members =
                config.document("", exchange.query("message"), List.of(), "");
        String repository = exchange.query("repo");
        ImageReference name =
                repository.isEmpty()
                        ? null
                        : StoredImages.reference(repository, exchange.query("tag"));
        try (ArchiveFolder folder = new ArchiveFolder(images.home());
                InputStream in = AnyCompression.open(source(exchange, folder))) {
            String id = images.store().importArchive(in, layer -> withLayer(members, layer), name);
            images.report("import", id, id);
            try (OutputStream out = exchange.stream("application/json")) {
                JsonLines.write(out, Map.of("status", id));
            }
        }
    }

    private static byte[] withLayer(Map<String, @Nullable Object> members, String diffId) {
        members.put("rootfs", Map.of("type", "layers", "diff_ids", List.of(diffId)));
        return Json.write(members).getBytes(StandardCharsets.UTF_8);
    }

    private InputStream source(HttpExchange exchange, ArchiveFolder folder)
            throws DockerException, IOException {
        String url = exchange.query("fromSrc");
        if (url.equals("-")) {
            return exchange.body();
        }
        Path download = folder.newFile();
        try {
            WebFile.fetchForUser(
                    url, download, (long) Limit.DOWNLOAD_MEBIBYTES.value() << 20, images.home());
        } catch (IOException e) {
            throw DockerException.invalid(
                    "cannot download the archive: %s.".formatted(e.getMessage()));
        }
        return Files.newInputStream(download);
    }

    private void load(SavedArchive archive, OutputStream out) throws DockerException, IOException {
        for (ArchiveIndex.Entry image : new ArchiveIndex(archive).entries()) {
            byte[] config = archive.document(image.config());
            List<String> names = new ArrayList<>(image.names());
            if (names.isEmpty()) {
                names.add("loaded@" + StoredImages.id(config));
            }
            List<Path> layers = new ArrayList<>();
            for (String layer : image.layers()) {
                layers.add(archive.file(layer));
            }
            ImageStore.Image created =
                    images.store()
                            .make(
                                    config,
                                    layers,
                                    image.manifest(),
                                    ImageReference.parse(names.getFirst()));
            for (String name : names) {
                images.store().name(created, ImageReference.parse(name));
                images.report("load", StoredImages.id(config), name);
                String text =
                        name.indexOf('@') > 0
                                ? "Loaded image ID: " + StoredImages.id(config)
                                : "Loaded image: " + name;
                JsonLines.write(out, Map.of("stream", text + "\n"));
            }
        }
    }
}
