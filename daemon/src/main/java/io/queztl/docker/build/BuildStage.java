package io.queztl.docker.build;

import io.queztl.docker.dockerfile.Instruction;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.http.Fields;
import io.queztl.docker.image.StoredImages;
import io.queztl.guests.oci.BuildDisks;
import io.queztl.guests.oci.StepStore;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * One of the images that a build makes on its way: what it says of itself, a disk, and what is to
 * be copied to that.
 */
final class BuildStage {
    /** What the stage begins with, as people write it. */
    final String base;

    final StageConfig config;

    /** Those of ARG, which the image does not have. */
    final Map<String, String> arguments = new LinkedHashMap<>();

    /** Changes that are not on the disk yet. */
    final List<StageWork.Change> pending = new ArrayList<>();

    // All that has happened since a disk was kept, and when.
    private final List<String> keys = new ArrayList<>();
    private final List<Instant> times = new ArrayList<>();

    private final List<Map<String, Object>> history = new ArrayList<>();
    private String key;
    private int first;
    private String created;
    private BuildDisks.@Nullable Disk disk;

    /**
     * @param key what all that it begins with is known by
     * @param disk null for one without any file
     * @param document the configuration of the image that it begins with
     */
    BuildStage(String base, String key, BuildDisks.@Nullable Disk disk, Fields document)
            throws DockerException {
        this.base = base;
        this.key = key;
        this.disk = disk;
        created = document.text("created");
        config = new StageConfig(document.object("config"));
        config.addDefaultPath();
        config.author(document.text("author"));
        for (Fields each : document.objects("history")) {
            Map<String, Object> line = new LinkedHashMap<>();
            each.members()
                    .forEach((name, value) -> {
                        if (value != null) {
                            line.put(name, value);
                        }
                    });
            history.add(line);
        }
    }

    /** A stage that begins where an earlier one has ended, and inherits its arguments. */
    BuildStage(BuildStage earlier, BuildDisks.Disk disk) throws DockerException {
        base = earlier.base;
        key = earlier.key;
        this.disk = disk;
        created = earlier.created;
        config = new StageConfig(earlier.config.fields());
        config.author(earlier.config.author());
        history.addAll(earlier.history);
        arguments.putAll(earlier.arguments);
    }

    /** What all that has led to it is known by: the same again has the same result. */
    String key() {
        return key;
    }

    /** What the stage will be known by once something more has happened. */
    String after(String what) {
        return StoredImages.id((key + "\n" + what).getBytes(StandardCharsets.UTF_8)).substring(7);
    }

    /**
     * An instruction is done.
     *
     * @param now what the stage is known by with it
     */
    void add(Instruction each, String now, Instant done) {
        boolean files = each.name().matches("RUN|COPY|ADD|WORKDIR");
        first = files ? keys.size() : first;
        key = now;
        created = done.toString();
        keys.add(now);
        times.add(done);
        Map<String, Object> line = new LinkedHashMap<>();
        line.put("created", done.toString());
        line.put("created_by", each.toString());
        if (!files) {
            line.put("empty_layer", true);
        }
        history.add(line);
    }

    /** All that has happened since this was called last; null if that was nothing. */
    StepStore.@Nullable Result taken(BuildDisks.Disk left) {
        StepStore.Result result =
                keys.isEmpty() ? null : new StepStore.Result(keys, times, first, left.files());
        keys.clear();
        times.clear();
        first = 0;
        return result;
    }

    BuildDisks.@Nullable Disk disk() {
        return disk;
    }

    /** All is on this one now. */
    void disk(BuildDisks.Disk now) {
        disk = now;
        pending.clear();
    }

    /** The value of a variable: ENV wins over ARG. Null if it is not set. */
    @Nullable String variable(String name) {
        String value = config.environment().get(name);
        return value == null ? arguments.get(name) : value;
    }

    /** All variables, as RUN gets them. */
    Map<String, String> variables() {
        Map<String, String> all = new LinkedHashMap<>(arguments);
        all.putAll(config.environment());
        return all;
    }

    /** The image's configuration (OCI image specification): the same for the same steps. */
    Map<String, @Nullable Object> document() {
        Map<String, @Nullable Object> document = new LinkedHashMap<>();
        document.put("created", created.isEmpty() ? Instant.EPOCH.toString() : created);
        if (!config.author().isEmpty()) {
            document.put("author", config.author());
        }
        document.put("architecture", "amd64");
        document.put("os", "linux");
        document.put("config", config.fields().members());
        document.put("history", history);
        // Its files are one layer, which has no archive to take a digest of.
        String layer = StoredImages.id(key.getBytes(StandardCharsets.UTF_8));
        Map<String, Object> files = new LinkedHashMap<>();
        files.put("type", "layers");
        files.put("diff_ids", List.of(layer));
        document.put("rootfs", files);
        return document;
    }
}
