/** The files of backups, in a folder or in restic ({@code docs/formats/backups.md}). */
package io.queztl.store.backup;
