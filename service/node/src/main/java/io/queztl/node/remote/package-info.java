/** The client of another host's daemon. */
package io.queztl.node.remote;
