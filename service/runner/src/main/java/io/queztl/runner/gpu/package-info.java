/** The GPU of a VM: its service, and its state in a migration. */
package io.queztl.runner.gpu;
