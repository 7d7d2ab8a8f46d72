/** One view from any node: finds VMs, forwards calls to their nodes, and places new ones. */
package io.queztl.cluster.view;
