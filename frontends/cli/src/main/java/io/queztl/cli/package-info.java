/** The {@code queztl} command: its entry points, and the commands for the daemon and the host. */
package io.queztl.cli;
