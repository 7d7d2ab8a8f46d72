/** Sends the disk changes of a VM with {@code --ha} to its holders, and makes flushes wait. */
package io.queztl.runner.journal;
