/** Selects a VM's accelerator, reports on it, and releases memory while it is idle. */
package io.queztl.runner.cpu;
