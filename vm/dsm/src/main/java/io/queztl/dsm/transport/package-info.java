/** Frames and calls between the nodes of a distributed VM. */
package io.queztl.dsm.transport;
