package io.queztl.api.migration;

import io.queztl.base.CommandException;
import java.util.UUID;

/** The ids of migrations. They are parts of file names. */
public final class MigrationIds {
    private static final String SAME_NODE = "local-";

    private MigrationIds() {}

    /** Returns a new id for a migration within one node. */
    public static String forSameNode() {
        return SAME_NODE + UUID.randomUUID();
    }

    /** Returns whether source and target of a migration share the VM's folder. */
    public static boolean isSameNode(String id) {
        return id.startsWith(SAME_NODE);
    }

    /**
     * Returns its argument.
     *
     * @throws CommandException if that is not a valid id
     */
    public static String checked(String id) {
        if (!id.matches("[0-9A-Za-z-]{1,80}")) {
            throw CommandException.usage(
                    "invalid migration id: use at most 80 letters, digits and '-'.");
        }
        return id;
    }
}
