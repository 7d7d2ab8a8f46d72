package io.queztl.images.disk;

import java.io.IOException;

/** A failure of Ceph. The message is a sentence for the user, without a final full stop. */
public final class CephException extends IOException {
    private static final long serialVersionUID = 1L;

    /** The failures that callers tell apart. */
    public enum Kind {
        /** The image or snapshot does not exist, though its pool does. */
        NOT_FOUND,
        /** The name is taken. */
        EXISTS,
        /** Another client has the image's lock, or has the image open. */
        IN_USE,
        /** Ceph did not answer in time; what was asked may still take effect. */
        UNREACHABLE,
        /** The lock of an open image was broken, and Ceph refuses this client for good. */
        FENCED,
        OTHER
    }

    private final Kind kind;

    CephException(Kind kind, String message) {
        super(message);
        this.kind = kind;
    }

    /** Returns what kind of failure it is. */
    public Kind kind() {
        return kind;
    }
}
