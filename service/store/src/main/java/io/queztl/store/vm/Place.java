package io.queztl.store.vm;

import org.jspecify.annotations.Nullable;

/**
 * Whether a VM's folder is the one that the VM runs from: the content of {@code place.json}.
 *
 * <pre>
 *   source:  HERE ──▶ LEAVING ──▶ LEFT        target:  ARRIVING ──▶ HERE
 *              ▲─────────┘
 * </pre>
 *
 * @param epoch increases with each migration, so that an outdated copy can be recognized
 * @param migration the id of the migration that has set the state; null if there is none
 */
public record Place(long epoch, State state, @Nullable String migration) {
    /** The place of a VM that has never migrated, which has no such file. */
    public static final Place FIRST = new Place(0, State.HERE, null);

    /** The role of the folder. */
    public enum State {
        /** The VM belongs to this node. */
        HERE,
        /** An incomplete copy at the target of a migration. */
        ARRIVING,
        /** The source of a migration whose outcome is not known yet. */
        LEAVING,
        /** An outdated copy: the VM has migrated to another node. */
        LEFT
    }

    /** Returns this place in another state. */
    public Place with(State other) {
        return new Place(epoch, other, migration);
    }

    /** Returns whether the folder is only a copy, which lists and names do not show. */
    public boolean hidden() {
        return state == State.ARRIVING || state == State.LEFT;
    }
}
