package io.queztl.machine.irq;

import java.util.List;

/**
 * All {@link LocalApics} at rest.
 *
 * @param localApics one a vCPU, in order of index
 */
public record LocalApicsState(List<LocalApicState> localApics) {}
