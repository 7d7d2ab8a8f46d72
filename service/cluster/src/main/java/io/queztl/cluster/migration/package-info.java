/**
 * Coordinates migrations between nodes ({@code docs/inside/cluster.md}). The source's daemon
 * checks, records and prepares a migration ({@code Coordinator}); the two runners carry it out; and
 * each daemon's {@code Reconciler} finishes or undoes what a failure has left.
 */
package io.queztl.cluster.migration;
