package io.queztl.e2e.operation;

/** The ways in which Queztl can break its promises. */
enum Rule {
    /** A VM is gone or back without a command for that. */
    VM_LOST,
    /** A VM has another name, although no request with the right to that has asked for it. */
    VM_DISPLACED,
    /** A volume lacks what was last written to it. */
    DATA_LOST,
    SNAPSHOT_LOST,
    /** A snapshot, backup or schedule is taken for another VM's, or no longer for its own VM's. */
    WRONG_VM,
    /** A backup is gone that no command and no stated retention removes. */
    BACKUP_LOST,
    /** A backup is reported as damaged while its storage is well. */
    BACKUP_DAMAGED,
    /** A verification passes a backup that it cannot have read. */
    DAMAGE_HIDDEN,
    /** A backup is listed as damaged after a verification has passed it. */
    DAMAGE_OUTDATED,
    BACKUP_REFUSED,
    RESTORE_REFUSED,
    RESTORED_DATA,
    RESTORED_SHARING,
    RESTORED_NAMES,
    /** The restore of a set has started a VM that was stopped. */
    RESTORED_RUNNING,
    /** A schedule that was set is not listed for its VM. */
    SCHEDULE_LOST,
    /** A schedule takes no backup, and shows no problem. */
    SCHEDULE_SILENT,
    /** A schedule reports a backup that its place does not have. */
    SCHEDULE_UNTRUE,
    /** A schedule keeps failing after the faults have ended. */
    SCHEDULE_STUCK,
    /** A task is "done" although it has left something, or has no warning of that. */
    TASK_UNTRUE,
    /** A protected VM does not start elsewhere when its host is the only one to fail. */
    NO_FAILOVER,
    RUNS_TWICE,
    /** A request has succeeded that needs a higher role. */
    RIGHTS,
    HANG,
    /** A request has ended with status 500. */
    INTERNAL_ERROR,
    /** A daemon or a cluster does not come back after the faults have ended. */
    NO_RECOVERY
}
