/**
 * Live migration: {@link io.queztl.vmm.migration.MigrationSender} sends a running machine over
 * given streams, and {@link io.queztl.vmm.migration.MigrationReceiver} fills a new one from them.
 */
package io.queztl.vmm.migration;
