package io.queztl.api;

import org.jspecify.annotations.Nullable;

/**
 * The state and the definition of a VM.
 *
 * @param definition null for a transient or damaged VM
 * @param log the path of its log on its node; null if {@code definition} is
 */
public record VmDetails(VmInfo info, @Nullable VmDefinition definition, @Nullable String log) {}
