/**
 * The replicated state of a cluster, and its changes: pure data and functions, without I/O or
 * clocks.
 */
package io.queztl.cluster.state;
