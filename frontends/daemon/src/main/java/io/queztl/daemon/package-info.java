/** The daemon: REST and the web console, as a front end of a node. */
package io.queztl.daemon;
