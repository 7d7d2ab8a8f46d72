/** Connects the processes that are the nodes of a distributed VM. */
package io.queztl.runner.nodes;
