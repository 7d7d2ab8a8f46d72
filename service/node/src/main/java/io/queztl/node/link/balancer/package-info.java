/** Spreads connections over the members of a group, by translating addresses and ports. */
package io.queztl.node.link.balancer;
