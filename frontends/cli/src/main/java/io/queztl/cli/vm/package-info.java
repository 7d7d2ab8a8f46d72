/** The commands that act on existing VMs. */
package io.queztl.cli.vm;
