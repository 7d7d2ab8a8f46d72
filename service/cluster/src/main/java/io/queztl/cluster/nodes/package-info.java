/** The members that run the nodes of a distributed VM. */
package io.queztl.cluster.nodes;
