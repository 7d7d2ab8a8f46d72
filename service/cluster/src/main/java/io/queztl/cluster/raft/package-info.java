/**
 * Consensus. Voters run Apache Ratis, which no other package imports; listeners copy the committed
 * entries from them ({@code docs/inside/cluster.md}).
 */
package io.queztl.cluster.raft;
