package io.queztl.devices.virtio.fs9p;

import io.queztl.devices.share.Share;

/** What all requests of a client share. */
final class NinePSession {
    final Share share;
    final Fids fids;
    final NinePReply reply = new NinePReply();
    final LastFound lastFound = new LastFound();

    /** The largest message, in bytes; 0 before a version is agreed on. */
    int messageSize;

    NinePSession(Share share) {
        this.share = share;
        fids = new Fids(share);
    }

    /** Forgets the client. */
    void reset() {
        lastFound.forget();
        fids.reset();
        messageSize = 0;
    }
}
