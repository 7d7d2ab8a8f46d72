package io.queztl;

public enum Health {
    NONE,
    STARTING,
    HEALTHY,
    UNHEALTHY
}
