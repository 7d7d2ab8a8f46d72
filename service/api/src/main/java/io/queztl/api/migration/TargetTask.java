package io.queztl.api.migration;

/** What a runner is launched for at the target of a migration, instead of starting a guest. */
public sealed interface TargetTask permits ReceiveRequest, TargetCheck {}
