package io.queztl.dsm.transport;

import java.io.IOException;

/** What a frame between two nodes is; the order of the constants is part of the format. */
public enum FrameType {
    /** Nothing but the header's clock and count. */
    HEARTBEAT,
    /** A message of the coherence protocol about page {@code number}. */
    PAGE,
    /** The sender asks the home of page {@code number} to take it back. */
    EVICT,
    /** The content of page {@code number}: to its home before the start, or for a snapshot. */
    CONTENT,
    /** A message between local APICs. */
    INTERRUPT,
    /** Call {@code number}; the word says what is asked. */
    CALL,
    /** The result of call {@code number}. */
    RESULT,
    /** The sender cannot continue; the payload says why. */
    FAILURE;

    private static final FrameType[] ALL = values();

    @SuppressWarnings("EnumOrdinal")
    byte code() {
        return (byte) ordinal();
    }

    static FrameType of(int code) throws IOException {
        if (code < 0 || code >= ALL.length) {
            throw new IOException("it has sent a frame of unknown type " + code);
        }
        return ALL[code];
    }
}
