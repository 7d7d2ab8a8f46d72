/** The daemon's entry to the cluster, and the one place where its parts are put together. */
package io.queztl.cluster;
