/**
 * Manages the VMs of one host from outside their processes; {@link io.queztl.node.LocalNode} is the
 * entry point.
 */
package io.queztl.node;
