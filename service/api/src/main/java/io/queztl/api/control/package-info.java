/** The protocol of a running VM's control socket, with its client and server. */
package io.queztl.api.control;
