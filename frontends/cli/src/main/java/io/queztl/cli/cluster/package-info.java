/** {@code queztl cluster} and its subcommands. */
package io.queztl.cli.cluster;
