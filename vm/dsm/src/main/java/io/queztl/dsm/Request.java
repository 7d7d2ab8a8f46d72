package io.queztl.dsm;

import io.queztl.vmm.snapshot.StateDelta;
import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * The calls between nodes. A call's word has the request in its low half and a number in its high
 * one. The order of the constants is part of the format.
 */
enum Request {
    /** Does nothing; its result arrives behind all that the node has sent before. */
    PING,
    /** To the first node: reads or writes a device; see {@link RemoteBus}. */
    DEVICE,
    /** To the first node: the vCPU with the number has had a triple fault. */
    CRASHED,
    /** Resumes the vCPU with the number. */
    RUN,
    /** Pauses it. */
    PAUSE,
    /** Returns its state. */
    GET_CPU,
    /** Replaces its state. */
    SET_CPU,
    /** Returns the state of the node's local APICs. */
    GET_APICS,
    /** Replaces that. */
    SET_APICS,
    /** Sends the node's share of RAM. */
    SEND_MEMORY,
    /** Returns the node's activity, with the hot pages of the last number of milliseconds. */
    ACTIVITY;

    static final byte[] NOTHING = {};

    private static final Request[] ALL = values();

    @SuppressWarnings("EnumOrdinal")
    long word(int number) {
        return (long) number << 32 | ordinal();
    }

    static Request of(long word) throws IOException {
        if ((int) word < 0 || (int) word >= ALL.length) {
            throw new IOException("unknown request " + (int) word);
        }
        return ALL[(int) word];
    }

    static int number(long word) {
        return (int) (word >>> 32);
    }

    static byte[] encode(Record state) {
        return StateDelta.encode(state, null);
    }

    static <R extends Record> R decode(Class<R> type, byte[] bytes) {
        return StateDelta.decode(type, ByteBuffer.wrap(bytes), null);
    }
}
