package io.queztl.store.backup;

import java.io.IOException;

/** A file of a backup is missing, or does not match its checksum. */
public final class DamagedBackupException extends IOException {
    private static final long serialVersionUID = 1L;

    /** Creates one whose reason has no full stop. */
    public DamagedBackupException(String reason) {
        super(reason);
    }
}
