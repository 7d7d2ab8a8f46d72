/** The overview of commands in {@code queztl --help}. */
package io.queztl.cli.help;
