package io.queztl;

/** The result of a VM's health check. */
public enum Health {
    /** The VM has no health check, or is not running. */
    NONE,
    /** No check has passed yet, and too few have failed. */
    STARTING,
    /** The check has passed, and has not failed too often in a row since. */
    HEALTHY,
    /** The check has failed too often in a row. */
    UNHEALTHY
}
