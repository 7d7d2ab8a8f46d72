package io.queztl.cluster.view;

import io.queztl.api.VmDefinition;
import io.queztl.api.VmDefinitionJson;
import io.queztl.api.VmInfo;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.cluster.state.VmRecord;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Converts between a VM's record and the types of the API. */
public final class VmRecords {
    /** Every member holds every record in memory, so a longer definition is only in its folder. */
    private static final int MAX_DEFINITION_CHARS = 1 << 16;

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
        String text = VmDefinitionJson.write(vm.named(null), home);
        return text.length() > MAX_DEFINITION_CHARS ? "" : text;
    }

    /** Returns the definition in a record; null if there is none that this version can read. */
    public static @Nullable VmDefinition definition(VmRecord vm, Home home) {
        try {
            return Json.parse(vm.definition()) instanceof Map<?, ?> members
                    ? VmDefinitionJson.readDescription(members, "the cluster's record", home)
                    : null;
        } catch (Json.SyntaxException | CommandException e) {
            return null;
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
