package io.queztl.vmm.migration;

import java.io.IOException;

/** Carries an extension's messages to its counterpart, in order with the rest of the stream. */
@FunctionalInterface
public interface ExtensionOutput {
    /** The size of the largest message, in bytes. */
    int MAX_MESSAGE = 1 << 20;

    /** Sends one message. */
    void send(byte[] message) throws IOException;
}
