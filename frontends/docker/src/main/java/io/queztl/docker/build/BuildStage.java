package io.queztl.docker.build;

import io.queztl.base.json.JsonObject;
import io.queztl.docker.dockerfile.Instruction;
import io.queztl.docker.image.StageConfig;
import io.queztl.docker.image.StoredImages;
import io.queztl.guests.oci.BuildDisks;
import io.queztl.guests.oci.ChangedDisk;
import io.queztl.guests.oci.ImageStore;
import io.queztl.guests.oci.StepStore;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A stage of a build: its image configuration, its disk, and the changes still to be written to the
 * disk.
 */
final class BuildStage {
    /** The name of the base image, as in the Dockerfile. */
    final String base;

    final StageConfig config;

    /** The values of ARG, which are not stored in the image. */
    final Map<String, String> arguments = new LinkedHashMap<>();

    /** Changes that are not on the disk yet. */
    final List<StageWork.Change> pending = new ArrayList<>();

    /** Whether the results of earlier builds may be used. */
    boolean cached = true;

    // The steps since a disk was last cached, with their times.
    private final List<String> keys = new ArrayList<>();
    private final List<Instant> times = new ArrayList<>();

    private final List<Map<String, Object>> history = new ArrayList<>();
    private final ImageStore.@Nullable Image image;
    private boolean ranCommands;
    private String key;
    private int first;
    private String created;
    private BuildDisks.@Nullable Disk disk;

    /**
     * @param image the base image; null if there is none
     * @param key the cache key of the base
     * @param disk null for an empty stage
     * @param document the configuration of the base image
     */
    BuildStage(
            String base,
            ImageStore.@Nullable Image image,
            String key,
            BuildDisks.@Nullable Disk disk,
            JsonObject document) {
        this.base = base;
        this.image = image;
        this.key = key;
        this.disk = disk;
        created = document.text("created");
        config = new StageConfig(document.object("config"));
        config.addDefaultPath();
        config.author(document.text("author"));
        for (JsonObject each : document.objects("history")) {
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
    BuildStage(BuildStage earlier, BuildDisks.Disk disk) {
        base = earlier.base;
        image = earlier.image;
        ranCommands = earlier.ranCommands;
        key = earlier.key;
        this.disk = disk;
        created = earlier.created;
        config = new StageConfig(earlier.config.fields());
        config.author(earlier.config.author());
        history.addAll(earlier.history);
        arguments.putAll(earlier.arguments);
    }

    /** The cache key of the stage so far: equal keys have equal results. */
    String key() {
        return key;
    }

    /** The cache key of the stage after one more step. */
    String after(String what) {
        return StoredImages.id((key + "\n" + what).getBytes(StandardCharsets.UTF_8)).substring(7);
    }

    /**
     * Records a finished instruction.
     *
     * @param now the stage's cache key after it
     */
    void add(Instruction each, String now, Instant done) {
        boolean files = each.name().matches("RUN|COPY|ADD|WORKDIR");
        first = files ? keys.size() : first;
        ranCommands |= each.name().equals("RUN");
        key = now;
        created = done.toString();
        keys.add(now);
        times.add(done);
        Map<String, Object> line = new LinkedHashMap<>();
        line.put("created", done.toString());
        line.put("created_by", each.source());
        if (!files) {
            line.put("empty_layer", true);
        }
        history.add(line);
    }

    /** Returns and clears the steps since the last call; null if there are none. */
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

    /** Sets the disk, which includes all pending changes. */
    void disk(BuildDisks.Disk now) {
        disk = now;
        pending.clear();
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

    /**
     * The image's configuration (OCI image specification) without {@code rootfs}: the same for the
     * same steps.
     */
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
        return document;
    }

    /** Describes its final disk for the image store. */
    ChangedDisk result(BuildDisks disks, BuildDisks.Disk last) {
        return new ChangedDisk(disks.config(last), image, last.files().getFirst(), ranCommands);
    }
}
