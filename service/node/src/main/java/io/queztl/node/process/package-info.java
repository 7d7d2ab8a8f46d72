/** The connection to a runner that is starting. */
package io.queztl.node.process;
