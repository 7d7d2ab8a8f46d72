package io.queztl.e2e.operation;

/** The places for backups. */
enum Place {
    NEAR,
    FAR,

    /** A repository of restic. */
    VAULT
}
