package io.queztl.docker.build;

import io.queztl.base.QueztlVersion;
import io.queztl.docker.dockerfile.Instruction;
import io.queztl.docker.image.StageConfig;
import io.queztl.guests.oci.Layer;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** A stage of a build: its configuration, its layers, and the steps that have made them. */
final class BuildStage {
    /** The prefix of every cache key: another version may build another image. */
    private static final String RULES = QueztlVersion.TEXT;

    /** The name of the base image, as in the Dockerfile. */
    final String base;

    final Platform platform;
    final StageConfig config;

    /** The values of ARG, which are not stored in the image. */
    final Map<String, String> arguments = new LinkedHashMap<>();

    /** Those of the base image, and then its own. */
    final List<Layer> layers = new ArrayList<>();

    /** Those since the base image. */
    final List<Done> steps = new ArrayList<>();

    /** Whether the results of earlier builds may be used. */
    boolean cached = true;

    /** As in {@link CachedStep}, of the stage so far. */
    String key;

    String plan;

    private final BaseImages.Base image;

    /** A finished instruction. */
    record Done(String instruction, CachedStep step) {}

    BuildStage(String base, BaseImages.Base image, Platform platform) {
        this.base = base;
        this.image = image;
        this.platform = platform;
        key = CachedStep.digest(RULES, image.id());
        plan = key;
        layers.addAll(image.layers());
        config = new StageConfig(image.document().object("config"));
        config.addDefaultPath();
        config.author(image.document().text("author"));
    }

    /** A stage that begins where an earlier one has ended, and inherits its arguments. */
    BuildStage(BuildStage earlier) {
        base = earlier.base;
        image = earlier.image;
        platform = earlier.platform;
        key = earlier.key;
        plan = earlier.plan;
        layers.addAll(earlier.layers);
        steps.addAll(earlier.steps);
        config = new StageConfig(earlier.config.fields());
        config.author(earlier.config.author());
        arguments.putAll(earlier.arguments);
    }

    BaseImages.Base image() {
        return image;
    }

    /** Identifies its files. */
    String chain() {
        return CachedStep.chain(layers);
    }

    void add(Instruction each, CachedStep step) {
        key = step.key();
        plan = step.plan();
        steps.add(new Done(each.source(), step));
        if (step.layer() instanceof Layer layer) {
            layers.add(layer);
        }
    }

    /** The value of a variable: ENV wins over ARG. Null if it is not set. */
    @Nullable String variable(String name) {
        String value = config.environment().get(name);
        return value == null ? arguments.get(name) : value;
    }

    /** The environment of RUN. */
    Map<String, String> variables() {
        Map<String, String> all = new LinkedHashMap<>(arguments);
        all.putAll(config.environment());
        return all;
    }
}
