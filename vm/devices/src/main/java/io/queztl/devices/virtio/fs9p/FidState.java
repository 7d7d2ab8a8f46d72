package io.queztl.devices.virtio.fs9p;

import org.jspecify.annotations.Nullable;

/**
 * A guest's fid.
 *
 * @param fid its number
 * @param path the path it refers to, one byte per character; null if that was removed
 * @param flags the open flags of the host file; -1 if it is not open
 * @param user the guest user who attached; -1 if not specified
 */
public record FidState(int fid, @Nullable String path, int flags, int user) {}
