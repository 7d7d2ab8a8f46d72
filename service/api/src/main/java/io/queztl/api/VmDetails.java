package io.queztl.api;

import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.files.Home;
import io.queztl.base.json.RecordJson;
import io.queztl.vmm.config.DiskConfig;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The state and the definition of a VM.
 *
 * @param definition null for a transient or damaged VM
 * @param log the path of its log on its node; null if {@code definition} is
 * @param scheduling why it is on its node, or why it waits; null without a record in a cluster
 * @param cannot why each action that the VM does not allow is refused; null if unknown
 * @param warnings the latest ones on its present node, oldest first; null from an earlier version
 * @param machine null if {@code definition} is, and from an earlier version
 */
public record VmDetails(
        VmInfo info,
        @Nullable VmDefinition definition,
        @Nullable String log,
        @Nullable String scheduling,
        @Nullable Map<String, String> cannot,
        @Nullable List<Warning> warnings,
        @Nullable Machine machine) {
    /**
     * What the VM has beyond its definition.
     *
     * @param uuid that of SMBIOS; null for none
     * @param macs the addresses of its interfaces, in order
     * @param disks those that it really uses, with absolute paths on its node
     * @param addresses the IP addresses that its qemu-guest-agent reports; null if there are none
     */
    public record Machine(
            @Nullable String uuid,
            List<String> macs,
            List<DiskConfig> disks,
            @Nullable List<String> addresses) {}

    /**
     * A failure that Queztl has continued after.
     *
     * @param time as in {@link VmEvent}
     */
    public record Warning(String time, String message) {}

    /** Creates the details of a VM without a record in a cluster. */
    public VmDetails(VmInfo info, @Nullable VmDefinition definition, @Nullable String log) {
        this(info, definition, log, null, null, null, null);
    }

    /** Returns a copy with another {@link #scheduling}. */
    public VmDetails explained(@Nullable String other) {
        return new VmDetails(info, definition, log, other, cannot, warnings, machine);
    }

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
            if (!definition.placement().isDefault()) {
                members.put("placement", PlacementJson.members(definition.placement()));
            }
        }
        if (machine != null) {
            members.put("machine", RecordJson.PLAIN.write(machine));
        }
        if (cannot != null && !cannot.isEmpty()) {
            members.put("cannot", new TreeMap<>(cannot));
        }
        if (scheduling != null) {
            members.put("scheduling", scheduling);
        }
        if (warnings != null && !warnings.isEmpty()) {
            members.put("warnings", warnings.stream().map(RecordJson.PLAIN::write).toList());
        }
        return members;
    }
}
