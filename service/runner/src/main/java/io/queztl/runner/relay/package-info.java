/** Carries connections between a guest's sockets and those of the host or of another guest. */
package io.queztl.runner.relay;
