package io.queztl.api.needs;

/** What can be done with a VM. The order is that of the columns in {@link Policy}. */
public enum Action {
    /** {@code queztl snapshot}. */
    SNAPSHOT,
    /** {@code queztl fork}. */
    FORK,
    /** The import of its snapshot from an untrusted archive. */
    IMPORT,
    /** A start on the node that the scheduler chooses. */
    PLACE,
    /** A start on another node that the user has named. */
    SEND,
    /** A migration into a new process on its own node. */
    UPGRADE,
    /** A migration to another node. */
    MIGRATE,
    /** {@code --ha}. */
    FAIL_OVER,
    /** Being the member of a group. */
    GROUP,
    /** {@code --nodes}. */
    DISTRIBUTE,
    /** Running under KVM. */
    USE_KVM,
    /** {@code queztl backup create}. */
    BACK_UP
}
