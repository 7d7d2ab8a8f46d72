package io.queztl.node;

import io.queztl.api.Node;
import io.queztl.api.VmInfo;
import io.queztl.base.CommandException;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Where the calls for one VM go.
 *
 * @param member the name of the cluster member that {@code node} is; null if it routes further
 * @param id null if the VM cannot leave {@code node}: it is transient, does not exist, or is
 *     followed by that node
 * @param probe asks {@code node} for a VM by its id; may throw {@link CommandException}
 */
public record Route(
        Node node,
        @Nullable String member,
        @Nullable String id,
        Function<String, @Nullable VmPresence> probe) {
    /** Finds the route to a VM. */
    @FunctionalInterface
    public interface Locator {
        /** Returns the route; for a VM that does not exist, one to a node that says so. */
        Route locate(String vm) throws InterruptedException;
    }

    /** What a node says of a VM after a call. */
    enum Whereabouts {
        HERE,
        LEAVING,
        GONE,
        /** The node does not answer. */
        UNKNOWN
    }

    /** Asks the node whether it still has the VM. */
    Whereabouts whereabouts() {
        if (id == null) {
            return Whereabouts.HERE;
        }
        try {
            VmPresence vm = probe.apply(id);
            if (vm == null) {
                return Whereabouts.GONE;
            }
            return vm.leaving() ? Whereabouts.LEAVING : Whereabouts.HERE;
        } catch (CommandException e) {
            return Whereabouts.UNKNOWN;
        }
    }

    /** Returns the state of a VM with the name of its node. */
    public VmInfo named(VmInfo vm) {
        return member == null ? vm : vm.on(member);
    }
}
