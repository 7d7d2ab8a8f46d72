package io.queztl.cluster.state;

import org.jspecify.annotations.Nullable;

/**
 * What a cluster knows of a place for backups.
 *
 * @param used it has existed, so if it is missing, its storage is
 * @param creator the member that may create it now; null for none
 */
public record PlaceUse(boolean used, @Nullable String creator) {
    /** A place that the cluster has never seen. */
    public static final PlaceUse NONE = new PlaceUse(false, null);
}
