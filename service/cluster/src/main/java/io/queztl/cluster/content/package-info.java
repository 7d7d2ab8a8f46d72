/** Brings files to other nodes: image bases, kernels and firmware, by their content. */
package io.queztl.cluster.content;
