package io.queztl.machine.cpu;

/**
 * The TSC of one vCPU as a line: it went through {@code value} when the VM's clock showed {@code
 * clock}, and counts on with {@code hertz}. So it does not age while a snapshot lies on a disk.
 *
 * @param value what RDTSC returned
 * @param clock nanoseconds of the VM's clock at that moment
 * @param hertz its frequency, which a guest measures once and relies on
 */
public record TimeStampCounter(long value, long clock, long hertz) {}
