package io.queztl.api.resource;

import org.jspecify.annotations.Nullable;

/**
 * An OCI image in a node's store.
 *
 * @param name its full reference, such as {@code docker.io/library/alpine:3.20}
 * @param digest of its manifest; empty if the image is damaged and the digest is unknown
 * @param bytes the total size of its files; 0 if it is damaged
 * @param damage what is damaged; null if nothing is
 */
public record ImageSummary(String name, String digest, long bytes, @Nullable String damage) {}
