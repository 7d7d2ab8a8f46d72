/** The host's side of the agent in the guest, which runs programs there. */
package io.queztl.runner.agent;
