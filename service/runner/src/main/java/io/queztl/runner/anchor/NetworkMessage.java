package io.queztl.runner.anchor;

import io.queztl.vmm.migration.ExtensionOutput;
import java.io.IOException;

/**
 * The messages of the stream extension {@value #EXTENSION}. Each is sent in pieces, which begin
 * with a byte for the message's position here, and one that is 1 in the last piece.
 */
enum NetworkMessage {
    /** The Ethernet address of each interface, in 64 bits. */
    ADDRESSES,
    /** What the user-mode interfaces need before the downtime. */
    OFFER,
    /** Like {@link #PAUSED}, during pre-copy; it only warms up both sides. */
    REHEARSAL,
    /** The connections of the paused guest. */
    PAUSED;

    static final String EXTENSION = "network";
    static final int HEADER_BYTES = 2;

    void send(byte[] content, ExtensionOutput out) throws IOException {
        int at = 0;
        do {
            int bytes = Math.min(content.length - at, ExtensionOutput.MAX_MESSAGE - HEADER_BYTES);
            byte[] piece = new byte[HEADER_BYTES + bytes];
            System.arraycopy(content, at, piece, HEADER_BYTES, bytes);
            at += bytes;
            piece[0] = (byte) ordinal();
            piece[1] = (byte) (at == content.length ? 1 : 0);
            out.send(piece);
        } while (at < content.length);
    }
}
