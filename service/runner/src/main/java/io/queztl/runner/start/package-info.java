/** The sources of a VM: standby, snapshot, entrypoint cache, boot cache and cold boot. */
package io.queztl.runner.start;
