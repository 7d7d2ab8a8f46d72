package io.queztl.cluster.view;

import io.queztl.api.VmDefinition;
import io.queztl.api.VmDefinitionJson;
import io.queztl.api.VmInfo;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.base.json.JsonObject;
import io.queztl.cluster.state.VmRecord;
import io.queztl.guests.identity.StoredIdentity;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Converts between a VM's record and the types of the API. */
public final class VmRecords {
    /** Every member holds every record in memory, so a longer definition is only in its folder. */
    private static final int MAX_DEFINITION_CHARS = 1 << 16;

    /** The member of a definition that has the text of the VM's {@link StoredIdentity}. */
    private static final String IDENTITY = "identity";

    /** The state version from which all nodes can read a definition with that member. */
    static final int IDENTITY_VERSION = 5;

    private VmRecords() {}

    /** Returns the record of a VM that has none yet. */
    static VmRecord of(
            String id, String name, String node, long epoch, VmDefinition vm, Home home) {
        return new VmRecord(
                        id,
                        name,
                        node,
                        epoch,
                        vm.spec().cpus(),
                        vm.spec().memoryBytes(),
                        text(vm, home),
                        null)
                .withPlacement(vm.placement());
    }

    /** Returns the value of {@link VmRecord#definition}. */
    static String text(VmDefinition vm, Home home) {
        return text(vm, null, home);
    }

    /** Includes an identity, unless that is null. */
    static String text(VmDefinition vm, @Nullable String identity, Home home) {
        Map<String, @Nullable Object> members = VmDefinitionJson.description(vm.named(null), home);
        if (identity != null) {
            members.put(IDENTITY, identity);
        }
        String text = VmSpecJson.text(members);
        return text.length() > MAX_DEFINITION_CHARS ? "" : text;
    }

    /** Returns the definition in a record; null if there is none that this version can read. */
    public static @Nullable VmDefinition definition(VmRecord vm, Home home) {
        try {
            Map<String, @Nullable Object> members = members(vm).members();
            members.remove(IDENTITY);
            return VmDefinitionJson.readDescription(members, "the cluster's record", home);
        } catch (CommandException e) {
            return null;
        }
    }

    /** Returns the text of the identity in a record; null if it has none. */
    public static @Nullable String identity(VmRecord vm) {
        return members(vm).textOrNull(IDENTITY);
    }

    private static JsonObject members(VmRecord vm) {
        try {
            return JsonObject.of(Json.parse(vm.definition()));
        } catch (Json.SyntaxException e) {
            return JsonObject.of(null);
        }
    }

    /** Returns what is known of a VM whose node does not answer. */
    static VmInfo unknown(VmRecord vm) {
        return info(vm, VmInfo.UNKNOWN, "its node does not answer");
    }

    /** Returns what is known of a VM that has lost its node, and is to be started on another. */
    static VmInfo failingOver(VmRecord vm, String progress) {
        return info(vm, VmInfo.UNKNOWN, progress);
    }

    /** Returns what is known of a VM that is between two nodes. */
    static VmInfo migrating(VmRecord vm) {
        return info(vm, VmInfo.MIGRATING, null);
    }

    private static VmInfo info(VmRecord vm, String state, @Nullable String reason) {
        return new VmInfo(
                vm.name(),
                null,
                state,
                reason,
                (long) vm.cpus(),
                vm.memoryBytes(),
                null,
                null,
                vm.id(),
                null,
                null,
                null,
                null,
                null,
                null,
                null,
                vm.node());
    }
}
