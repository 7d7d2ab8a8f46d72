package io.queztl.cluster.replica;

/**
 * A change as it is in the log. A member that does not know its type can still tell that it is to
 * be refused.
 *
 * @param id random; the same in each attempt to commit the change
 * @param after the position that the committing member had before its first attempt
 * @param version the state version that the change needs
 * @param type the simple name of the change's record
 * @param change its components, as JSON text
 */
public record Entry(String id, long after, int version, String type, String change) {}
