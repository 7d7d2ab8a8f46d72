package io.queztl.docker.build;

import io.queztl.api.spec.ImageReference;
import io.queztl.base.CommandException;
import io.queztl.base.json.JsonObject;
import io.queztl.docker.dockerfile.DockerfileException;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.image.StoredImages;
import io.queztl.guests.oci.ImageStore;
import io.queztl.guests.oci.Layer;
import io.queztl.guests.oci.ManifestChoice;
import io.queztl.guests.registry.ImageSource;
import io.queztl.guests.registry.LayerProgress;
import io.queztl.linux.Reasons;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The steps that {@code --cache-from} offers. Only their lists are read at first; a layer is
 * fetched when its step is used. As in Docker, a source that fails is left out with a warning.
 */
final class ImportedSteps {
    private final BuildJob job;
    private final BuildProgress progress;
    private final Map<List<String>, Offer> byKey = new HashMap<>();
    private final Map<List<String>, Offer> byPlan = new HashMap<>();

    @FunctionalInterface
    private interface Fetch {
        Layer layer(Layer described) throws IOException;
    }

    private record Offer(String source, CachedStep step, Fetch fetch) {}

    ImportedSteps(BuildJob job, BuildProgress progress) {
        this.job = job;
        this.progress = progress;
    }

    /** Reads the lists for a platform. */
    void load(CacheOptions options, Platform platform) throws IOException {
        for (CacheOptions.Import each : options.imports()) {
            try {
                load(each, options.classic(), platform);
            } catch (CommandException | DockerException | IOException e) {
                warn(each.name(), e);
            }
        }
    }

    private void load(CacheOptions.Import from, boolean classic, Platform platform)
            throws DockerException, IOException {
        String name = from.name();
        if (from.folder() instanceof LayerSource folder) {
            add(name, read(folder, name, platform), layer -> download(folder, layer));
            return;
        }
        if (job.images().find(name) instanceof StoredImages.Stored stored
                && (classic || platform.accepts(Platform.of(stored.document())))) {
            List<CachedStep> steps =
                    stored.document().isSet(CachedStep.MEMBER)
                            ? CachedStep.read(stored.document(), job.work().layers(stored.image()))
                            : List.of();
            add(name, steps, layer -> layer);
            return;
        }
        ImageReference reference = ImageReference.parse(name);
        if (classic && reference.registry().equals("docker.io")) {
            throw new IOException("the image is not stored; pull it first");
        }
        ImageStore store = job.store(reference, progress);
        add(
                name,
                store.read(reference, registry -> read(registry, reference.version(), platform)),
                layer ->
                        job.work()
                                .fetch(store, reference, List.of(layer), LayerProgress.NONE)
                                .getFirst());
    }

    private static List<CachedStep> read(ImageSource source, String version, Platform platform)
            throws IOException {
        JsonObject manifest = ManifestChoice.of(source, version, platform.toString()).manifest();
        JsonObject config = JsonObject.parseDocument(BaseImages.config(source, manifest));
        if (!config.isSet(CachedStep.MEMBER)) {
            return List.of();
        }
        List<String> diffIds = config.object("rootfs").texts("diff_ids");
        List<JsonObject> descriptors = manifest.objects("layers");
        if (descriptors.size() != diffIds.size()) {
            throw new IOException("its manifest and its configuration list different layers");
        }
        List<Layer> layers = new ArrayList<>();
        for (JsonObject each : descriptors) {
            layers.add(Layer.described(each, diffIds.get(layers.size())));
        }
        return CachedStep.read(config, layers);
    }

    private Layer download(LayerSource folder, Layer described) throws IOException {
        Path file = job.disks().newFile(described.size());
        try {
            folder.download(described.digest(), described.size(), file);
            return job.work().add(described, file);
        } finally {
            Files.deleteIfExists(file);
        }
    }

    private void add(String source, List<CachedStep> steps, Fetch fetch) throws IOException {
        if (steps.isEmpty()) {
            throw new IOException("it has no steps of Queztl's builder");
        }
        for (CachedStep each : steps) {
            Offer offer = new Offer(source, each, fetch);
            byKey.putIfAbsent(List.of(each.key(), each.below()), offer);
            byPlan.putIfAbsent(List.of(each.plan(), each.below()), offer);
        }
    }

    private void warn(String source, Exception e) throws IOException {
        if (Thread.currentThread().isInterrupted()) {
            throw new InterruptedIOException("the build was cancelled");
        }
        String reason =
                e instanceof IOException io ? Reasons.withFile(io) : String.valueOf(e.getMessage());
        progress.warning(
                "--cache-from %s is not used: %s."
                        .formatted(
                                DockerfileException.shown(source),
                                reason.replaceFirst("\\.$", "")));
    }

    boolean isEmpty() {
        return byKey.isEmpty();
    }

    /** The step with a key, whose layer the build then has; null if there is none. */
    @Nullable CachedStep withKey(String key, String below) throws IOException {
        return fetched(byKey.get(List.of(key, below)));
    }

    /** Like {@link #withKey}, by its plan. */
    @Nullable CachedStep withPlan(String plan, String below) throws IOException {
        return fetched(byPlan.get(List.of(plan, below)));
    }

    private @Nullable CachedStep fetched(@Nullable Offer offer) throws IOException {
        if (offer == null || !(offer.step.layer() instanceof Layer layer)) {
            return offer == null ? null : offer.step;
        }
        try {
            return offer.step.with(offer.step.below(), offer.fetch.layer(layer));
        } catch (CommandException | IOException e) {
            byKey.values().remove(offer);
            byPlan.values().remove(offer);
            warn(offer.source, e);
            return null;
        }
    }
}
