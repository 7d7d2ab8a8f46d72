package io.queztl.cluster.failover;

/** A mistake that is planted in a simulation, which has to find it. */
enum Fault {
    NONE,
    /** A daemon counts its lease from the answer, not from the request. */
    LEASE_FROM_ANSWER,
    /** A leader grants leases without asking whether it still is one. */
    UNCONFIRMED_GRANT,
    /** A leader trusts what it remembers from an earlier term. */
    TABLE_OUTLIVES_TERM,
    /** The leader assigns a VM right after the revocation. */
    NO_WAIT_AFTER_REVOCATION,
    /** A daemon takes the long lease without having committed a grace. */
    UNRECORDED_GRACE,
    /** The source of a migration resumes although its silent target may have run the guest. */
    FORCED_ABORT,
    /** The shared disk does not refuse an old writer, as with {@code --ha=unfenced}. */
    UNFENCED_STORAGE,
    /** A folder that is missing counts as removed. */
    ABSENCE_IS_REMOVAL("a last copy"),
    /** Neither a VM's node nor its holders look at lineages. */
    NO_LINEAGE("newer data"),
    /** Restart policies go by a node's own files. */
    FILES_ARE_BELIEVED;

    /** How the message of the promise that it breaks begins. */
    final String symptom;

    Fault() {
        this("two processes");
    }

    Fault(String symptom) {
        this.symptom = symptom;
    }
}
