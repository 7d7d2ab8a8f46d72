package io.queztl.images.disk;

import io.queztl.linux.Reasons;
import java.io.IOException;

/**
 * A write that the host has no room for: it has changed nothing that matters, and may succeed when
 * it is tried again. The message is one sentence for the user.
 */
public final class NoRoomException extends IOException implements Reasons.WithRemedy {
    private static final long serialVersionUID = 1L;

    private final String remedy;
    private final boolean stalled;

    /**
     * @param message what has no room, and where
     * @param remedy what would give it some, as an order to the user
     */
    public NoRoomException(String message, String remedy) {
        this(message, remedy, false);
    }

    private NoRoomException(String message, String remedy, boolean stalled) {
        super(message);
        this.remedy = remedy;
        this.stalled = stalled;
    }

    /** Describes a request that a server does not answer; a VM waits for it as it does for room. */
    static NoRoomException stalled(String message, String remedy) {
        return new NoRoomException(message, remedy, true);
    }

    /** Whether the request is still in flight, so that it cannot be failed while the guest runs. */
    public boolean isStalled() {
        return stalled;
    }

    @Override
    public String remedy() {
        return remedy;
    }
}
