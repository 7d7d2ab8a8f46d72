/**
 * {@code queztl cluster serve}: runs a node in the foreground that forms or joins its cluster by
 * itself. See docs/inside/containers.md.
 */
package io.queztl.node.serve;
