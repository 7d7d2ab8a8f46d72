/** OCI images as disks: the image store, root disks and the build cache. */
package io.queztl.guests.oci;
