/**
 * The link: a member's process that carries packets between the nodes of a cluster, and listens on
 * the published ports ({@code docs/inside/network.md}).
 */
package io.queztl.node.link;
