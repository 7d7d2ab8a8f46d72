package io.queztl.docker.buildx;

import io.queztl.docker.build.BuildProgress;
import io.queztl.docker.dockerfile.DockerfileException;
import io.queztl.docker.grpc.Message;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** A value of {@code --output}, {@code --cache-from} or {@code --cache-to}. */
record Target(String type, Map<String, String> attributes) {
    /** Reads a repeated field of {@code Exporter} or {@code CacheOptionsEntry}. */
    static List<Target> all(Message message, int field) throws IOException {
        List<Target> all = new ArrayList<>();
        for (Message each : message.messages(field)) {
            all.add(new Target(each.text(1), each.map(2)));
        }
        return all;
    }

    /** The value of an attribute; empty if it is not given. */
    String text(String name) {
        return attributes.getOrDefault(name, "");
    }

    /** Whether an attribute is given and true. */
    boolean flag(String name) {
        return attributes.getOrDefault(name, "false").matches("(?i)|true|t|1");
    }

    /** Warns of each attribute whose name does not match a pattern. */
    void warnOfOthers(String known, BuildProgress progress) throws IOException {
        for (Map.Entry<String, String> each : new TreeMap<>(attributes).entrySet()) {
            if (!(each.getKey() + "=" + each.getValue()).matches("(?s)" + known)) {
                progress.warning(
                        "the attribute '%s' of type=%s is not applied; leave it out."
                                .formatted(DockerfileException.shown(each.getKey()), type));
            }
        }
    }
}
