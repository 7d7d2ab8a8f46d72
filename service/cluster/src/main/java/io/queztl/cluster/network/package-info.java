/**
 * Networks and published ports that span a cluster: reserves them in the shared state, and makes
 * each node's files, link and bridges follow it.
 */
package io.queztl.cluster.network;
