/** Sockets for calls to a daemon: from other members over mutual TLS, and from this host. */
package io.queztl.cluster.peer;
