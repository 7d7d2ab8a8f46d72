/** The interface of a node, and the plain data that crosses it or goes to a runner. */
package io.queztl.api;
