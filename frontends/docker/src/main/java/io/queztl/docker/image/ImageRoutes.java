package io.queztl.docker.image;

import io.queztl.api.spec.Digest;
import io.queztl.api.spec.ImageReference;
import io.queztl.base.CommandException;
import io.queztl.base.json.JsonObject;
import io.queztl.docker.http.Ages;
import io.queztl.docker.http.Defaults;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.http.Filters;
import io.queztl.docker.http.HttpExchange;
import io.queztl.docker.http.JsonLines;
import io.queztl.docker.http.NameFilters;
import io.queztl.docker.http.Routes;
import io.queztl.guests.oci.ImageStore;
import io.queztl.guests.oci.Layer;
import io.queztl.guests.registry.RegistryLogin;
import java.io.IOException;
import java.io.OutputStream;
import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** {@code /images}: lists, pulls, tags and removes images. */
public final class ImageRoutes {
    private final ImageUse use;
    private final StoredImages images;

    private ImageRoutes(StoredImages images, ImageUse use) {
        this.images = images;
        this.use = use;
    }

    public static void addTo(Routes routes, StoredImages images, ImageUse use) {
        ImageRoutes all = new ImageRoutes(images, use);
        routes.add("GET", "/images/json", all::list);
        routes.add("POST", "/images/create", all::pull);
        routes.add("POST", "/images/prune", all::prune);
        routes.add("GET", "/images/{name*}/json", all::inspect);
        routes.add("GET", "/images/{name*}/history", all::history);
        routes.add("POST", "/images/{name*}/tag", all::tag);
        routes.add("DELETE", "/images/{name*}", all::remove);
    }

    // ---- lists

    private void list(HttpExchange exchange) throws DockerException, IOException {
        Filters filters =
                Filters.of(exchange, "reference", "label", "dangling", "before", "since", "until");
        List<Instant> before = creationTimes(filters.values("before"));
        before.add(filters.until());
        List<Instant> since = creationTimes(filters.values("since"));
        // The name filter of versions before 1.41; docker-java sends it with any version.
        String name = exchange.query("filter");
        List<StoredImages.Stored> requested = new ArrayList<>();
        for (StoredImages.Stored each : images.list()) {
            boolean matches =
                    (name.isEmpty() || matches(each, name))
                            && before.stream().allMatch(created(each.document())::isBefore)
                            && since.stream().allMatch(created(each.document())::isAfter)
                            && filters.any("reference", pattern -> matches(each, pattern))
                            && filters.any(
                                    "dangling", word -> word.matches("true|1") == each.isNameless())
                            && filters.labels(each.config().strings("Labels"));
            if (matches) {
                requested.add(each);
            }
        }
        requested.sort(
                Comparator.comparing(each -> created(each.document()), Comparator.reverseOrder()));
        List<Map<String, @Nullable Object>> lines = lines(requested);
        if (exchange.flag("shared-size")) {
            images.addSharedSizes(lines);
        }
        exchange.json(200, lines);
    }

    private List<Instant> creationTimes(List<String> names) throws DockerException, IOException {
        List<Instant> times = new ArrayList<>();
        for (String name : names) {
            times.add(created(images.get(name).document()));
        }
        return times;
    }

    private static boolean matches(StoredImages.Stored image, String pattern) {
        return image.names().stream().anyMatch(name -> NameFilters.reference(pattern, name));
    }

    /** The entries of a list of images. */
    public static List<Map<String, @Nullable Object>> lines(List<StoredImages.Stored> images) {
        List<Map<String, @Nullable Object>> lines = new ArrayList<>();
        for (StoredImages.Stored each : images) {
            Map<String, @Nullable Object> line = new LinkedHashMap<>();
            line.put("Id", each.id());
            line.put("ParentId", each.document().text("parent"));
            line.put("RepoTags", tags(each));
            line.put("RepoDigests", digests(each));
            line.put("Created", created(each.document()).getEpochSecond());
            line.put("Size", each.image().bytes());
            line.put("SharedSize", -1);
            line.put("VirtualSize", each.image().bytes());
            line.put("Labels", each.config().strings("Labels"));
            line.put("Containers", -1);
            lines.add(line);
        }
        return lines;
    }

    private static List<String> tags(StoredImages.Stored image) {
        return image.names().stream().filter(name -> name.indexOf('@') < 0).toList();
    }

    private static List<String> digests(StoredImages.Stored image) {
        Set<String> digests = new LinkedHashSet<>();
        for (ImageStore.Image entry : image.entries()) {
            String name = StoredImages.familiar(entry.reference());
            if (!name.matches(StoredImages.UNNAMED)) {
                digests.add(
                        name.indexOf('@') > 0
                                ? name
                                : name.replaceFirst(":[^:/]*$", "") + "@" + entry.digest());
            }
        }
        return List.copyOf(digests);
    }

    private static Instant created(JsonObject document) {
        try {
            return Instant.parse(document.text("created"));
        } catch (DateTimeParseException | CommandException e) {
            return Instant.EPOCH;
        }
    }

    private void inspect(HttpExchange exchange) throws DockerException, IOException {
        StoredImages.Stored image = images.get(exchange.name("name"));
        JsonObject document = image.document();
        Map<String, @Nullable Object> members = new LinkedHashMap<>();
        members.put("Id", image.id());
        members.put("RepoTags", tags(image));
        members.put("RepoDigests", digests(image));
        members.put("Parent", image.document().text("parent"));
        members.put("Comment", document.text("comment"));
        members.put("Created", created(document).toString());
        members.put("DockerVersion", document.text("docker_version"));
        members.put("Author", document.text("author"));
        members.put("Config", Defaults.CONFIG.complete(image.config().members()));
        members.put("Container", document.text("container"));
        members.put(
                "ContainerConfig",
                Defaults.CONFIG.complete(document.object("container_config").members()));
        members.put("Variant", document.text("variant"));
        members.put("OsVersion", document.text("os.version"));
        String[] platform = image.image().platform().split("/", -1);
        members.put("Architecture", platform[Math.min(1, platform.length - 1)]);
        members.put("Os", platform[0]);
        members.put("Size", image.image().bytes());
        members.put("VirtualSize", image.image().bytes());
        Map<String, @Nullable Object> driver = new LinkedHashMap<>();
        driver.put("Name", "qcow2");
        driver.put("Data", null);
        members.put("GraphDriver", driver);
        members.put(
                "RootFS",
                Map.of(
                        "Type",
                        "layers",
                        "BaseLayer",
                        "",
                        "Layers",
                        document.object("rootfs").textOrTexts("diff_ids")));
        members.put("Metadata", Map.of("LastTagTime", Ages.NEVER));
        exchange.json(200, members);
    }

    private void history(HttpExchange exchange) throws DockerException, IOException {
        StoredImages.Stored image = images.get(exchange.name("name"));
        List<Layer> stored = images.store().layers(image.image());
        Deque<Layer> layers = new ArrayDeque<>(stored == null ? List.of() : stored);
        List<Map<String, Object>> lines = new ArrayList<>();
        for (JsonObject each : image.document().objects("history").reversed()) {
            Layer layer = each.isSet("empty_layer") ? null : layers.pollLast();
            lines.add(historyLine(each, layer == null ? 0 : layer.bytes()));
        }
        while (!layers.isEmpty()) { // the history is optional
            lines.add(historyLine(JsonObject.of(null), layers.removeLast().bytes()));
        }
        if (!lines.isEmpty()) {
            lines.getFirst().put("Id", image.id());
            lines.getFirst().put("Tags", tags(image));
            if (stored == null) {
                lines.getFirst().put("Size", image.image().bytes()); // only its disk has a size
            }
        }
        exchange.json(200, lines);
    }

    private static Map<String, Object> historyLine(JsonObject step, long bytes) {
        Map<String, Object> line = new LinkedHashMap<>();
        line.put("Id", "<missing>");
        line.put("Created", created(step).getEpochSecond());
        line.put("CreatedBy", step.text("created_by"));
        line.put("Tags", List.of());
        line.put("Size", bytes);
        line.put("Comment", step.text("comment"));
        return line;
    }

    // ---- changes

    private void pull(HttpExchange exchange) throws DockerException, IOException {
        String name = exchange.query("fromImage");
        if (name.isEmpty()) {
            new ImageArchives(images).importFiles(exchange);
            return;
        }
        ImageReference reference = StoredImages.reference(name, exchange.query("tag"));
        String title = StoredImages.familiar(reference.toString());
        StoredImages.Stored before = images.find(reference.toString());
        RegistryLogin login = ClientLogins.of(exchange).of(reference);
        try (PullResponse out = new PullResponse(exchange, reference)) {
            try {
                ImageStore.Image now =
                        images.store(line -> send(out, line))
                                .as(login)
                                .pull(reference, new LayerLines(out));
                images.report("pull", title, title);
                boolean same = before != null && before.image().digest().equals(now.digest());
                JsonLines.write(out, Map.of("status", "Digest: " + now.digest()));
                JsonLines.write(
                        out,
                        Map.of(
                                "status",
                                "Status: %s for %s"
                                        .formatted(
                                                same
                                                        ? "Image is up to date"
                                                        : "Downloaded newer image",
                                                title)));
            } catch (CommandException e) {
                out.fail(e);
            }
        }
    }

    /** Sends a progress line. The work continues if the client has disconnected. */
    static void send(OutputStream out, String line) {
        try {
            JsonLines.write(out, Map.of("status", line));
        } catch (IOException e) {
            // The client has disconnected.
        }
    }

    private void tag(HttpExchange exchange) throws DockerException, IOException {
        StoredImages.Stored image = images.get(exchange.name("name"));
        ImageReference name = StoredImages.reference(exchange.query("repo"), exchange.query("tag"));
        images.store().name(image.image(), name);
        images.report("tag", image.id(), name.toString());
        exchange.empty(201);
    }

    private void remove(HttpExchange exchange) throws DockerException, IOException {
        String word = exchange.name("name");
        StoredImages.Stored image = images.getAny(word);
        String familiar = StoredImages.familiar(word);
        boolean byName =
                image.names().contains(familiar) || image.names().contains(familiar + ":latest");
        long given =
                image.names().stream().filter(name -> !name.matches(StoredImages.UNNAMED)).count();
        if (!byName && given > 1 && !exchange.flag("force")) {
            throw new DockerException(
                    DockerException.CONFLICT,
                    "conflict: unable to delete %s (must be forced) - image is referenced in multiple repositories"
                            .formatted(word));
        }
        if (byName && given > (familiar.matches(StoredImages.UNNAMED) ? 0 : 1)) {
            exchange.json(
                    200,
                    untag(
                            image,
                            List.of(
                                    image.names().contains(familiar)
                                            ? familiar
                                            : familiar + ":latest")));
            return;
        }
        if (!exchange.flag("force")) {
            requireUnused(image, word);
        }
        exchange.json(200, delete(image));
    }

    /** Removes names, and reports those that clients know of. */
    private List<Map<String, String>> untag(StoredImages.Stored image, List<String> names) {
        List<Map<String, String>> done = new ArrayList<>();
        for (String name : names) {
            images.store().remove(ImageReference.parse(name));
            if (!name.matches(StoredImages.UNNAMED)) {
                done.add(Map.of("Untagged", name));
                images.report("untag", image.id(), name);
            }
        }
        return done;
    }

    private List<Map<String, String>> delete(StoredImages.Stored image) {
        List<Map<String, String>> done = untag(image, image.names());
        images.report("delete", image.id(), image.id());
        done.add(Map.of("Deleted", image.id()));
        return done;
    }

    private void requireUnused(StoredImages.Stored image, String word)
            throws DockerException, IOException {
        String container = use.containersByImage().get(image.id());
        if (container != null) {
            throw new DockerException(
                    DockerException.CONFLICT,
                    ("conflict: unable to remove repository reference \"%s\" (must force) -"
                                    + " container %s is using its referenced image %s")
                            .formatted(word, container.substring(0, 12), Digest.shown(image.id())));
        }
    }

    /** Deletes unused dangling images. */
    private void prune(HttpExchange exchange) throws DockerException, IOException {
        Filters filters = Filters.of(exchange, "dangling", "label", "label!", "until");
        Instant until = filters.until();
        boolean all = filters.values("dangling").stream().anyMatch(word -> word.matches("false|0"));
        List<Map<String, String>> done = new ArrayList<>();
        long before = images.bytes(images.list());
        for (StoredImages.Stored each : images.unused(use)) {
            if ((all || each.isNameless())
                    && created(each.document()).isBefore(until)
                    && filters.labels(each.config().strings("Labels"))) {
                done.addAll(delete(each));
            }
        }
        long bytes = Math.max(0, before - images.bytes(images.list()));
        exchange.json(200, Map.of("ImagesDeleted", done, "SpaceReclaimed", bytes));
    }
}
