/** Clients' tokens and the audit log, with or without a cluster. */
package io.queztl.cluster.access;
