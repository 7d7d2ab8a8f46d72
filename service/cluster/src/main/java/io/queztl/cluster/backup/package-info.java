/** The daemon's backups, with or without a cluster ({@code docs/inside/checkpoints.md}). */
package io.queztl.cluster.backup;
