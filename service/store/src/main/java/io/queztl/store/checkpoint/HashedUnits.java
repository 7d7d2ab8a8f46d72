package io.queztl.store.checkpoint;

import io.queztl.images.disk.DiskUnits;
import java.io.IOException;

/** Units whose hashes are known without reading them. */
interface HashedUnits extends DiskUnits {
    /** Returns the hash of a unit with data; otherwise zeros. */
    byte[] hash(int unit) throws IOException;
}
