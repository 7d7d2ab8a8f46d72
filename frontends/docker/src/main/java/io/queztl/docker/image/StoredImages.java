package io.queztl.docker.image;

import io.queztl.api.spec.Digest;
import io.queztl.api.spec.ImageReference;
import io.queztl.base.CommandException;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.base.json.JsonObject;
import io.queztl.docker.event.RequestEvents;
import io.queztl.docker.http.DockerException;
import io.queztl.guests.oci.ImageMetadata;
import io.queztl.guests.oci.ImageStore;
import io.queztl.guests.oci.Layer;
import io.queztl.guests.oci.StepStore;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** The user's images as Docker identifies them: by an id and any number of names. */
public final class StoredImages {
    private static final String PREFIX = "sha256:";
    private static final String VM_IMAGE_CONFIG = "image/config.json";

    /** The store's placeholder names of untagged images. */
    public static final String UNNAMED = "(built|loaded)@.*";

    /** The label of a damaged image, volume or network; its value says what is wrong. */
    public static final String DAMAGED = "io.queztl.damaged";

    private final Home home;
    private final RequestEvents events;

    /** The images of a home. */
    public StoredImages(Home home, RequestEvents events) {
        this.home = home;
        this.events = events;
    }

    /** Records an event of an image. */
    public void report(String action, String id, String name) {
        events.add("image", action, id, Map.of("name", familiar(name)));
    }

    Home home() {
        return home;
    }

    /**
     * An image.
     *
     * @param id the digest of its configuration
     * @param entries one for each name; their manifests may differ
     * @param image the entry that was asked for, or else the first
     * @param document its configuration
     */
    public record Stored(
            String id,
            List<ImageStore.Image> entries,
            ImageStore.Image image,
            JsonObject document) {
        /** Its names in their short form, such as {@code alpine:3.20}. */
        public List<String> names() {
            return entries.stream().map(each -> familiar(each.reference())).toList();
        }

        /** Whether it is dangling: it was made without a name, or its tag has moved. */
        boolean isNameless() {
            return names().stream().allMatch(name -> name.matches(UNNAMED));
        }

        /** The {@code config} object of the image's configuration. */
        public JsonObject config() {
            return document.object("config");
        }
    }

    /** The underlying store. */
    public ImageStore store() {
        return store(line -> {});
    }

    /** The underlying store, reporting the progress of slow operations. */
    public ImageStore store(Consumer<String> progress) {
        return new ImageStore(CacheFolder.of(home), home, progress);
    }

    /** The build cache. */
    public StepStore steps() {
        return new StepStore(CacheFolder.of(home));
    }

    /** The short form of a name, without Docker Hub's prefix. */
    public static String familiar(String reference) {
        return reference.replaceFirst("^docker\\.io/(library/)?", "");
    }

    /**
     * Parses a name that clients send in two parts.
     *
     * @param tag a tag or digest that replaces the name's own; empty if there is none
     */
    public static ImageReference reference(String name, String tag) {
        return ImageReference.parse(
                tag.isEmpty()
                        ? name
                        : name.replaceFirst("^([^@]*):[^:/@]*$", "$1")
                                + (tag.startsWith(PREFIX) ? "@" : ":")
                                + tag);
    }

    /** The id of an image with such a configuration. */
    public static String id(byte[] config) {
        return Digest.of(config);
    }

    /** The id of the image that a VM was created from; empty if it is unknown. */
    public static String idOf(Path vm) {
        try {
            return id(Files.readAllBytes(vm.resolve(VM_IMAGE_CONFIG)));
        } catch (IOException e) {
            return ""; // it has not started yet
        }
    }

    /**
     * The {@code config} object of the image that a VM was created from; empty if it is unknown.
     */
    public static JsonObject configOf(Path vm) {
        return JsonObject.of(documentOf(vm).members().get("config"));
    }

    /** The whole configuration of the image that a VM was created from; empty if it is unknown. */
    public static JsonObject documentOf(Path vm) {
        try {
            return JsonObject.of(Json.parse(Files.readString(vm.resolve(VM_IMAGE_CONFIG))));
        } catch (IOException | Json.SyntaxException e) {
            return JsonObject.of(null); // the VM has not started yet
        }
    }

    /**
     * The image that a VM was created from, under the same manifest if possible; null if it is
     * gone.
     */
    public ImageStore.@Nullable Image baseOf(Path vm) throws DockerException, IOException {
        Stored stored = find(idOf(vm));
        String digest = ImageMetadata.digest(ImageMetadata.ofVm(vm));
        return stored == null
                ? null
                : stored.entries().stream()
                        .filter(each -> each.digest().equals(digest))
                        .findFirst()
                        .orElse(stored.image());
    }

    /** All images, each with all its names; a damaged one has the label {@link #DAMAGED}. */
    public List<Stored> list() throws IOException {
        List<Stored> all = new ArrayList<>(whole());
        for (ImageStore.Damaged each : store().damaged()) {
            all.add(placeholder(each));
        }
        return all;
    }

    private static Stored placeholder(ImageStore.Damaged damaged) {

        String id = id(damaged.reference().getBytes(StandardCharsets.UTF_8));
        return new Stored(
                id,
                List.of(damaged.placeholder()),
                damaged.placeholder(),
                JsonObject.of(
                        Map.of("config", Map.of("Labels", Map.of(DAMAGED, damaged.reason())))));
    }

    private List<Stored> whole() {
        Map<String, Stored> byId = new LinkedHashMap<>();
        for (ImageStore.Image image : store().list()) {
            Stored one = stored(image);
            if (one != null) {
                byId.merge(
                        one.id(),
                        one,
                        (all, more) -> {
                            List<ImageStore.Image> entries = new ArrayList<>(all.entries());
                            entries.add(more.image());
                            return new Stored(all.id(), entries, all.image(), all.document());
                        });
            }
        }
        return List.copyOf(byId.values());
    }

    private static @Nullable Stored stored(ImageStore.Image image) {
        try {
            byte[] bytes = image.document();
            return new Stored(
                    id(bytes),
                    List.of(image),
                    image,
                    JsonObject.of(Json.parse(new String(bytes, StandardCharsets.UTF_8))));
        } catch (IOException | Json.SyntaxException e) {
            return null; // the store has just read it, so it has been deleted since
        }
    }

    /** Finds an image by name, id or id prefix; null if it is missing or damaged. */
    public @Nullable Stored find(String word) throws DockerException, IOException {
        return find(word, whole());
    }

    private static @Nullable Stored find(String word, List<Stored> all) throws DockerException {

        String name = reference(word);
        Stored named = withEntry(all, entry -> entry.reference().equals(name));
        if (named != null) {
            return named;
        }
        if (word.indexOf('@') > 0) {
            return withEntry(all, entry -> word.endsWith("@" + entry.digest()));
        }
        String digits = word.startsWith(PREFIX) ? word.substring(PREFIX.length()) : word;
        List<Stored> begin =
                all.stream()
                        .filter(each ->
                                digits.matches("[0-9a-f]{4,64}")
                                        && each.id().startsWith(PREFIX + digits))
                        .toList();
        if (begin.size() > 1) {
            throw new DockerException(
                    DockerException.BAD_REQUEST,
                    "%d images have ids that begin with '%s'; use a longer prefix."
                            .formatted(begin.size(), word));
        }
        return begin.isEmpty() ? null : begin.getFirst();
    }

    private static @Nullable Stored withEntry(List<Stored> all, Predicate<ImageStore.Image> test) {
        for (Stored each : all) {
            for (ImageStore.Image entry : each.entries()) {
                if (test.test(entry)) {
                    return new Stored(each.id(), each.entries(), entry, each.document());
                }
            }
        }
        return null;
    }

    /** Like {@link #find}, but fails with the error that clients expect. */
    public Stored get(String word) throws DockerException, IOException {
        Stored found = find(word);
        if (found != null) {
            return found;
        }
        for (ImageStore.Damaged each : store().damaged()) {
            // One in the cache counts as missing, so that the client pulls it again.
            if (!each.cached() && find(word, List.of(placeholder(each))) != null) {
                throw new DockerException(
                        DockerException.CONFLICT,
                        "the image %s is damaged (%s); build or load it again, or remove it."
                                .formatted(familiar(word), each.reason()));
            }
        }
        throw missing(word);
    }

    /** Like {@link #get}, but also finds damaged images, so that they can be removed. */
    Stored getAny(String word) throws DockerException, IOException {
        Stored found = find(word, list());
        if (found == null) {
            throw missing(word);
        }
        return found;
    }

    private static DockerException missing(String word) { // Docker's clients pull it then.
        return new DockerException(
                DockerException.NOT_FOUND, "No such image: %s".formatted(familiar(word)));
    }

    private static @Nullable String reference(String word) {
        try {
            return ImageReference.parse(word).toString();
        } catch (CommandException e) {
            return null;
        }
    }

    /**
     * Returns what a list of containers shows as the image of one: the word that it was created
     * with, or the id once that word means another image, or no longer this one.
     */
    public String shownName(String word, String id) {
        String name = reference(word);
        ImageStore.Image named = name == null ? null : store().find(ImageReference.parse(name));
        Stored now = named == null ? null : stored(named);
        if (id.isEmpty() || now != null && now.id().equals(id)) {
            return word;
        }
        List<Stored> all = whole();
        boolean stored = all.stream().anyMatch(each -> each.id().equals(id));
        try {
            now = find(word, all);
        } catch (DockerException e) {
            return id; // a prefix that has become ambiguous
        }
        // A container that has migrated here has never had its image in this store.
        return (now == null ? stored : !now.id().equals(id)) ? id : word;
    }

    /** The sizes of an image's layers by their diff ids; an image without layers counts as one. */
    private Map<String, Long> sizes(Stored image) {
        Map<String, Long> sizes = new HashMap<>();
        if (store().layers(image.image()) instanceof List<Layer> layers) {
            layers.forEach(layer -> sizes.put(layer.diffId(), layer.bytes()));
        } else {
            sizes.put(image.id(), image.image().bytes());
        }
        return sizes;
    }

    /** The size of the files of some images, in which each layer counts once. */
    public long bytes(List<Stored> images) {
        Map<String, Long> all = new HashMap<>();
        images.forEach(image -> all.putAll(sizes(image)));
        return all.values().stream().mapToLong(Long::longValue).sum();
    }

    /** Adds to the entries of a list the size of the layers that other images have, too. */
    public void addSharedSizes(List<Map<String, @Nullable Object>> lines) {
        Map<String, Map<String, Long>> byId = new HashMap<>();
        Map<String, Integer> users = new HashMap<>();
        for (Stored image : whole()) {
            Map<String, Long> sizes = sizes(image);
            byId.put(image.id(), sizes);
            sizes.keySet().forEach(layer -> users.merge(layer, 1, Integer::sum));
        }
        for (Map<String, @Nullable Object> line : lines) {
            line.put(
                    "SharedSize",
                    byId.getOrDefault(String.valueOf(line.get("Id")), Map.of()).entrySet().stream()
                            .filter(layer -> users.getOrDefault(layer.getKey(), 0) > 1)
                            .mapToLong(Map.Entry::getValue)
                            .sum());
        }
    }

    /** The images that containers are known not to need. */
    List<Stored> unused(ImageUse use) throws IOException {
        Set<String> used = use.neededImages();
        return list().stream().filter(each -> used != null && !used.contains(each.id())).toList();
    }

    /** Deletes the unused images that have all of these labels. */
    public void removeUnused(ImageUse use, Map<String, String> labels) throws IOException {
        for (Stored each : unused(use)) {
            if (each.config().strings("Labels").entrySet().containsAll(labels.entrySet())) {
                for (String name : each.names()) {
                    store().remove(ImageReference.parse(name));
                }
            }
        }
    }
}
