package io.queztl.api;

import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.files.Home;
import io.queztl.base.json.RecordJson;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The state and the definition of a VM.
 *
 * @param definition null for a transient or damaged VM
 * @param log the path of its log on its node; null if {@code definition} is
 */
public record VmDetails(VmInfo info, @Nullable VmDefinition definition, @Nullable String log) {
    /** Returns the JSON object of {@code queztl inspect} and {@code GET /v1/vms/NAME}. */
    public Map<String, @Nullable Object> members(Home home) {
        Map<String, @Nullable Object> members = RecordJson.PLAIN.write(info);
        if (definition != null) {
            members.put("folder", String.valueOf(definition.folder()));
            members.put("labels", definition.labels());
            members.put("log", log);
            members.put("spec", VmSpecJson.members(definition.spec(), home));
            if (definition.health() != null) {
                members.put("healthCheck", HealthCheckJson.members(definition.health()));
            }
        }
        return members;
    }
}
