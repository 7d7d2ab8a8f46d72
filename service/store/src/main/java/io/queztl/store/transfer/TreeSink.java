package io.queztl.store.transfer;

import java.io.IOException;

/** Carries the messages of a {@link TreeSender} to a {@link TreeReceiver}, in order. */
@FunctionalInterface
public interface TreeSink {
    /** Sends a message of at most 64 KiB. */
    void send(byte[] message) throws IOException;
}
