/** Snapshots of VMs on the user's disk: their names and folders. */
@NullMarked
package io.queztl.store.snapshot;

import org.jspecify.annotations.NullMarked;
