/** Stops a VM that fails over when its node can no longer prove that it may run it. */
package io.queztl.runner.lease;
