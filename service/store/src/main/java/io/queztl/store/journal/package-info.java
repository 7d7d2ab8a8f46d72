/** The changes to a VM's disks since its checkpoints ({@code docs/inside/journals.md}). */
package io.queztl.store.journal;
