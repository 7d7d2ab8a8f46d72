package io.queztl.node;

import org.jspecify.annotations.Nullable;

/**
 * A VM that a node has.
 *
 * @param id null for a transient VM
 * @param running it has a process on that node
 * @param leaving a migration from that node is under way, or its result is not known yet
 */
public record VmPresence(@Nullable String id, boolean running, boolean leaving) {}
