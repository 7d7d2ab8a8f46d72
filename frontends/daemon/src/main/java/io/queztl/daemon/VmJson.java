package io.queztl.daemon;

import io.queztl.api.DeviceSet;
import io.queztl.api.VmDefinition;
import io.queztl.api.VmDefinitionJson;
import io.queztl.api.VmUpdate;
import io.queztl.api.control.Operation;
import io.queztl.api.spec.PlacementSpec;
import io.queztl.base.files.Home;
import io.queztl.base.json.JsonObject;
import io.queztl.vmm.config.Limits;
import io.queztl.vmm.config.MemorySize;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Translates the bodies of {@link VmRoutes} into the arguments of a node. */
final class VmJson {
    private VmJson() {}

    /** Reads a caller's VM. Only for an admin does that look at files of the host. */
    static VmDefinition definition(Exchange exchange, JsonObject body, Home home) throws Problem {
        JsonObject given = JsonObject.of(body.members());
        exchange.unlessAdmin(
                "vm.create",
                Objects.toString(given.get("name"), ""),
                host -> host.checkSources(given.texts("disks"), given.texts("volumes")));
        return definition(body, home);
    }

    /**
     * Reads the body of {@code POST /v1/vms}. The members {@code restart}, {@code health}, {@code
     * placement} and {@code labels} take precedence over those inside {@code spec}.
     *
     * @param home resolves the names of networks and volumes
     */
    static VmDefinition definition(JsonObject body, Home home) throws Problem {
        String name = body.textOrNull("name");
        String node = body.textOrNull("node");
        Object restart = body.get("restart");
        Object health = body.get("health");
        Object placement = body.get("placement");
        Map<String, String> labels = VmDefinitionJson.readLabels(body.get("labels"));
        VmDefinition vm = machine(body, home);
        if (restart != null) {
            vm = vm.withRestart(VmDefinitionJson.readRestart(restart));
        }
        if (node != null) {
            vm = vm.withNode(node);
        }
        if (placement != null) {
            vm = vm.withPlacement(VmDefinitionJson.readPlacement(placement));
        }
        if (health != null) {
            vm = vm.withHealth(VmDefinitionJson.readHealth(health));
        }
        Map<String, String> allLabels = new LinkedHashMap<>(vm.labels());
        allLabels.putAll(labels);
        // The daemon's working directory means nothing to its clients.
        return vm.named(name)
                .withLabels(allLabels)
                .withFolder(Path.of(System.getProperty("user.home")));
    }

    private static VmDefinition machine(JsonObject body, Home home) throws Problem {
        if (!body.unread().containsKey("spec")) {
            return VmDefinition.of(VmRequest.read(body.unread()).spec(home));
        }
        if (!(body.get("spec") instanceof Map<?, ?> description)) {
            throw new Problem(400, "'spec' must be an object.");
        }
        body.finish();
        return VmDefinitionJson.readDescription(description, "'spec'", home);
    }

    /** Reads the body of {@code PATCH /v1/vms/NAME}. */
    static VmUpdate update(JsonObject body) {
        String name = body.textOrNull("name");
        Object restart = body.get("restart");
        String limits = body.textOrNull("limits");
        Long cpus = body.numberOrNull("cpus");
        String memory = body.textOrNull("memory");
        Long maxCpus = body.numberOrNull("maxCpus");
        String maxMemory = body.textOrNull("maxMemory");
        Boolean restarts = body.get("restarts") == null ? null : body.flag("restarts");
        String ha = body.textOrNull("ha");
        DeviceSet add = devices(body.objectOrNull("add"));
        DeviceSet remove = devices(body.objectOrNull("remove"));
        String storage = body.textOrNull("storage");
        body.finish();
        if (limits != null) {
            MemberErrors.parse("limits", () -> Limits.NONE.parse(limits));
        }
        return new VmUpdate(
                name,
                restart == null ? null : VmDefinitionJson.readRestart(restart),
                cpus,
                size("memory", memory),
                limits,
                ha == null ? null : PlacementSpec.Ha.parse(ha),
                add,
                remove,
                storage,
                maxCpus,
                size("maxMemory", maxMemory),
                restarts);
    }

    private static @Nullable Long size(String member, @Nullable String text) {
        return text == null ? null : MemberErrors.parse(member, () -> MemorySize.parse(text));
    }

    private static DeviceSet devices(@Nullable JsonObject given) {
        if (given == null) {
            return DeviceSet.NONE;
        }
        DeviceSet set =
                new DeviceSet(
                        given.texts("disks"),
                        given.texts("volumes"),
                        given.texts("nets"),
                        given.texts("ports"));
        given.finish();
        return set;
    }

    /** Reads the body of {@code POST /v1/vms/NAME/exec}, after its {@code input}. */
    static Operation.Exec program(JsonObject body) throws Problem {
        List<String> command = body.texts("command");
        List<String> environment = body.texts("environment");
        String folder = body.textOrNull("workingFolder");
        String user = body.textOrNull("user");
        body.finish();
        if (command.isEmpty()) {
            throw new Problem(400, "'command' must be an array of at least one string.");
        }
        return new Operation.Exec(
                command, null, environment, folder, user, null, null, false, false, false);
    }
}
