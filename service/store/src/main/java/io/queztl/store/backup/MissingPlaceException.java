package io.queztl.store.backup;

import java.io.IOException;

/** A place has not been created, or its storage is not mounted. */
public final class MissingPlaceException extends IOException {
    private static final long serialVersionUID = 1L;

    /** Creates one whose reason has no full stop. */
    public MissingPlaceException(String reason) {
        super(reason);
    }
}
