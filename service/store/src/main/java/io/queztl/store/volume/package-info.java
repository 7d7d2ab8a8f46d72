/** Named volumes on disk, and the locks of the VMs that use them. */
package io.queztl.store.volume;
