/** The files of a node that is a member of a cluster ({@code docs/formats/cluster.md}). */
package io.queztl.store.cluster;
