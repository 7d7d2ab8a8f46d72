/** A node's membership: joining, leaving, heartbeats, and what the parts of a member share. */
package io.queztl.cluster.member;
