/** Snapshots on disk: their store, manifest and archives, and the state of restored VMs. */
@NullMarked
package io.queztl.store.snapshot;

import org.jspecify.annotations.NullMarked;
