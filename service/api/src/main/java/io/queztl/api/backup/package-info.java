/** Backups of VMs and of a cluster's configuration ({@code docs/use/backups.md}). */
package io.queztl.api.backup;
