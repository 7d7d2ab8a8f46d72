package io.queztl.images.disk;

import java.io.IOException;

/** Receives the host's failures on a {@link WatchedImage}. Any thread may call. */
public interface ImageWatcher {
    /**
     * A write finds no room. Waits until it is worth trying again.
     *
     * @return false if the write is to fail instead
     */
    boolean awaitRoom(NoRoomException e);

    /** A write for which {@link #awaitRoom} was called waits no more. */
    void roomAwaited();

    /** A request has failed, and the guest receives an error. */
    void failed(IOException e);

    /**
     * The image was deleted or replaced under its name, so that it is gone when it is closed.
     *
     * @param message an error message without its full stop
     */
    void deleted(String message);

    /**
     * The image's server refuses this client for good, since another may have taken over.
     *
     * @param message an error message without its full stop
     */
    void lost(String message);
}
