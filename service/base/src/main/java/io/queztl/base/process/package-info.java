/** This process: its standard streams and terminal, its arguments and environment. */
package io.queztl.base.process;
