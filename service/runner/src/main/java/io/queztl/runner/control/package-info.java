/** Serves a running VM's control socket, and runs its health check. */
package io.queztl.runner.control;
