package io.queztl.machine.irq;

import io.queztl.linux.EventCounter;

/** Takes message-signalled interrupts: writes to the 0xFEE00000 range (SDM volume 3, 11.11). */
@FunctionalInterface
public interface MsiSink {
    /**
     * @param address the message address
     * @param data the message data
     */
    void send(long address, int data);

    /** What a device writes, and where. */
    record Message(long address, int data) {}

    /**
     * Has the host's kernel send a message whenever a counter is added to, until {@link
     * #disconnect}.
     *
     * @return false if the caller must watch the counter itself
     */
    default boolean connect(EventCounter counter, Message message) {
        return false;
    }

    /** Undoes a successful {@link #connect}. */
    default void disconnect(EventCounter counter) {}
}
