package io.queztl.docker.build;

import io.queztl.base.json.Json;
import io.queztl.guests.oci.ImageHistory;
import io.queztl.guests.oci.Layer;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Turns the last stage of a build into an image, whose configuration is the same for the same
 * steps.
 */
final class StageImage {
    /** Docker refuses an image with more layers. */
    private static final int MAX_LAYERS = 125;

    private final BuildJob job;
    private final BuildStage stage;
    private final @Nullable Instant epoch;
    private final List<Layer> layers;
    private final List<Map<String, @Nullable Object>> history;

    /** The steps that the image has the layers of. */
    private final List<CachedStep> steps = new ArrayList<>();

    /**
     * @param epoch the value of {@code SOURCE_DATE_EPOCH}
     */
    StageImage(BuildJob job, BuildStage stage, @Nullable Instant epoch) {
        this.job = job;
        this.stage = stage;
        this.epoch = epoch;
        layers = new ArrayList<>(stage.image().layers());
        history = ImageHistory.of(stage.image().document(), layers.size());
    }

    /**
     * @param allSteps those of all stages of the build
     */
    BuiltImage make(Platform platform, BuildOptions.Layers options, List<CachedStep> allSteps)
            throws IOException {
        int own = layers.size();
        int most = options.squashed() ? own + 1 : Math.max(MAX_LAYERS, own + 1);
        // The layers from this one on become one.
        int merged = stage.layers.size() > most ? most - 1 : stage.layers.size();
        boolean redated = options.redated() && epoch != null;
        for (BuildStage.Done each : stage.steps) {
            CachedStep step = each.step();
            Layer layer = step.layer();
            boolean separate = own < merged || merged == stage.layers.size();
            if (layer != null && ++own == stage.layers.size() && !separate) {
                layer = merge(merged);
            } else if (!separate) {
                layer = null;
            }
            if (layer != null && redated) {
                layer = redate(layer, Objects.requireNonNull(epoch));
            }
            Instant created = Objects.requireNonNullElse(epoch, step.created());
            if (separate) {
                steps.add(
                        new CachedStep(
                                step.key(), step.plan(), CachedStep.chain(layers), created, layer));
            }
            add(each.instruction(), created, layer);
        }
        return new BuiltImage(
                platform,
                Json.write(document(platform)),
                List.copyOf(layers),
                stage.steps.stream().map(BuildStage.Done::step).toList(),
                allSteps);
    }

    private void add(String instruction, Instant created, @Nullable Layer layer) {
        Map<String, @Nullable Object> line = new LinkedHashMap<>();
        line.put("created", created.toString());
        line.put("created_by", instruction);
        if (layer == null) {
            line.put("empty_layer", true);
        } else {
            layers.add(layer);
        }
        history.add(line);
    }

    private Layer merge(int first) throws IOException {
        return job.cache()
                .derived(
                        "merged from " + first,
                        stage.layers,
                        () ->
                                job.work()
                                        .add(
                                                job.disk(stage.layers.subList(0, first)),
                                                job.disk(stage.layers),
                                                Set.of()));
    }

    private Layer redate(Layer layer, Instant latest) throws IOException {
        return job.cache()
                .derived(
                        "not later than " + latest,
                        List.of(layer),
                        () -> {
                            Path blob = job.work().export(layer).blob().file();
                            return job.work().add(out -> LayerTimes.clamp(blob, latest, out));
                        });
    }

    private Map<String, @Nullable Object> document(Platform platform) {
        String created = stage.image().document().text("created");
        if (epoch != null || created.isEmpty() || !stage.steps.isEmpty()) {
            Instant last =
                    stage.steps.isEmpty() ? Instant.EPOCH : stage.steps.getLast().step().created();
            created = Objects.requireNonNullElse(epoch, last).toString();
        }
        Map<String, @Nullable Object> document = new LinkedHashMap<>();
        document.put("created", created);
        if (!stage.config.author().isEmpty()) {
            document.put("author", stage.config.author());
        }
        document.putAll(platform.members());
        document.put("config", stage.config.fields().members());
        document.put("history", history);
        document.putAll(CachedStep.members(steps, layers));
        return document;
    }
}
