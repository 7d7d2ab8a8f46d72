package io.queztl.guests.oci;

import io.queztl.vmm.config.DiskConfig;
import org.jspecify.annotations.Nullable;

/**
 * The result of a build or a commit.
 *
 * @param disk an ext4 file system that no VM is using; a raw disk must never change again, and may
 *     be hard-linked
 * @param base the image that it began as; null if there is none, or it has been deleted
 * @param id the same only for disks with the same content; empty if it has none
 * @param ranCommands whether a container has run on it, and has written {@link
 *     DiskChanges#OF_ENGINE}
 */
public record ChangedDisk(
        DiskConfig disk, ImageStore.@Nullable Image base, String id, boolean ranCommands) {}
