package io.queztl.cluster.backup;

import io.queztl.api.backup.VmSelection;
import io.queztl.base.CommandException;
import io.queztl.base.json.Json;
import io.queztl.base.json.JsonObject;
import io.queztl.cluster.group.MemberDefinitions;
import io.queztl.cluster.state.VmRecord;
import io.queztl.store.backup.ScheduleBook;
import io.queztl.store.vm.StoredDefinition;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmStore;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A persistent VM, or the cluster's configuration, as a selection sees it.
 *
 * @param optional its data does not matter unless it is named or labelled: a group's member or
 *     template, a container with {@code --rm}, or a VM with the label {@link #OPT_OUT}
 * @param node the other member that has it; null if it is here
 */
public record Target(
        String name,
        String id,
        Map<String, String> labels,
        boolean optional,
        @Nullable String node) {
    /** The name of the cluster's configuration, which no VM can have. */
    static final String CLUSTER = "(cluster)";

    private static final List<String> OPT_OUT = List.of("queztl.backup=off");

    /** Returns the VMs of a node. */
    public static List<Target> of(VmStore vms) {
        List<Target> all = new ArrayList<>();
        for (StoredVm vm : vms.unsorted()) {
            Map<String, String> labels = vm.metadata().labels();
            boolean optional =
                    vm.isDisposable()
                            || isInGroup(vm)
                            || MemberDefinitions.isOwned(vm.id(), labels)
                            || VmSelection.matches(OPT_OUT, labels);
            if (vm.name() instanceof String name) {
                all.add(new Target(name, vm.id(), labels, optional, null));
            }
        }
        return all;
    }

    private static boolean isInGroup(StoredVm vm) {
        try {
            return StoredDefinition.placement(vm).group() != null;
        } catch (CommandException e) {
            return false; // its backup reports the damage
        }
    }

    static Target of(VmRecord vm) {
        Map<String, String> labels;
        try {
            labels = JsonObject.of(Json.parse(vm.definition())).strings("labels");
        } catch (Json.SyntaxException e) {
            labels = Map.of(); // the definition is too large for a record
        }
        boolean optional = vm.placement().group() != null || VmSelection.matches(OPT_OUT, labels);
        return new Target(vm.name(), vm.id(), labels, optional, vm.node());
    }

    static Target ofCluster(String id) {
        return new Target(CLUSTER, id, Map.of(), false, null);
    }

    boolean isCluster() {
        return name.equals(CLUSTER);
    }

    /** Returns whether a selection has it by other means than its name. */
    boolean matches(VmSelection selection) {
        return isCluster()
                ? selection.all() || selection.cluster()
                : (selection.all() && !optional) || VmSelection.matches(selection.labels(), labels);
    }

    boolean isIn(ScheduleBook.Plan plan) {
        return matches(plan.selection())
                || plan.ids().containsValue(id)
                || (!plan.byId() && plan.selection().vms().contains(name));
    }
}
