package io.queztl.e2e.operation;

import java.time.Instant;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/** A backup that was reported or listed, and what its restore must give. */
final class Backup {
    final String name;

    /** The id of its VM, and the name that it had then. */
    final String id;

    final String vm;
    final Instant taken;
    final boolean stopped;

    /** Empty if it was taken by hand. */
    final String schedule;

    /** Null if nothing is known of its VM. */
    final @Nullable Vm source;

    /** By tag. */
    final Map<String, Content> volumes = new TreeMap<>();

    /** Whether a user has asked for its deletion. */
    boolean doomed;

    boolean protectedByUser;

    /** About when it was begun, if only a listing has shown it; null if a reply has reported it. */
    @Nullable Instant attempted;

    /**
     * A volume in it.
     *
     * @param values it has one of them
     * @param certain false if the volume was added at about the time of the backup
     */
    record Content(Volume volume, Set<Long> values, boolean certain) {}

    /**
     * @param begun a time before the backup was begun
     * @param instant a time before its data was read for the last time
     */
    Backup(JsonNode listed, @Nullable Vm source, Instant begun, Instant instant) {
        name = listed.path("name").asString();
        id = listed.path("id").asString();
        vm = listed.has("vm") ? name.replaceFirst("(-\\d+){3}$", "") : "";
        stopped = listed.path("state").asString("").equals("stopped");
        taken = Instant.parse(listed.path("taken").asString());
        schedule = listed.path("schedule").asString("");
        this.source = source;
        if (source != null) {
            source.mounts.forEach((tag, mount) ->
                    volumes.put(
                            tag,
                            new Content(
                                    mount.volume(),
                                    mount.volume().since(instant),
                                    mount.added().isBefore(begun))));
        }
    }
}
