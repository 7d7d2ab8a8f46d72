package io.queztl.node;

import io.queztl.api.Node;
import io.queztl.api.VmRef;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.linux.Log;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * The persistent VM that has the name which a new VM asks for. {@link Node#run} and the restore of
 * a snapshot rename that VM, which the audit log shows as a change of its own.
 */
public final class NameHolder {
    private final Node node;
    private final @Nullable VmRef before;

    private NameHolder(Node node, @Nullable VmRef before) {
        this.node = node;
        this.before = before;
    }

    /** Returns the persistent VM that a name, or a prefix of an id, stands for; null for none. */
    public static @Nullable VmRef find(Node node, @Nullable String name) {
        try {
            return name != null && node.resolve(name) instanceof VmRef vm && vm.id() != null
                    ? vm
                    : null;
        } catch (CommandException e) {
            if (e.code() != ErrorCode.NOT_FOUND) {
                throw e;
            }
            return null;
        }
    }

    /** Looks a name up before the new VM starts. */
    public static NameHolder of(Node node, @Nullable String name) {
        return new NameHolder(node, findIfPossible(node, name));
    }

    /** Passes an action and its subject to the audit log, if the VM has another name by now. */
    public void recordRename(BiConsumer<String, String> audit) {
        if (before != null
                && findIfPossible(node, before.key()) instanceof VmRef now
                && !now.name().equals(before.name())) {
            audit.accept("vm.displace", before.name() + " -> " + now.name());
        }
    }

    private static @Nullable VmRef findIfPossible(Node node, @Nullable String name) {
        try {
            return find(node, name);
        } catch (CommandException e) {
            Log.debug(NameHolder.class, "looking for the VM that has a name", e);
            return null;
        }
    }
}
