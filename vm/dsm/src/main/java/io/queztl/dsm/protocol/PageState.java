package io.queztl.dsm.protocol;

/** What one node knows of one page; {@link Protocol} changes it. Sets of nodes are bit masks. */
public class PageState {
    final int home;

    // This node's copy.
    Access access;
    boolean untouched;
    boolean unreadPush;

    /** The home's message that waits until the local users have given the page up; else 0. */
    long order;

    // This node's request.
    Access requested = Access.ABSENT;

    /** The {@link Message#OWNED} that waits for other nodes to drop their copies; else 0. */
    long grant;

    /** How many must still do so; negative while they are ahead of the grant. */
    int undropped;

    int idleReaders;

    // The directory, on the home only.
    int holders;

    /** The nodes that read the page before it was last written. */
    int readers;

    int waitingToRead;
    int waitingToWrite;

    /** The {@link Message#DONE}s that the current transaction lacks; 0 if there is none. */
    int unconfirmed;

    int lastRequester;

    /**
     * Creates the state at the start, when the home owns the page.
     *
     * @param zero whether it holds nothing but zeros
     */
    public PageState(int self, int home, boolean zero) {
        this.home = home;
        access = self == home ? Access.OWNED : Access.ABSENT;
        untouched = self == home && zero;
        holders = self == home ? 1 << home : 0;
    }

    /** Returns the node that keeps the directory entry. */
    public final int home() {
        return home;
    }

    /** Returns what this node may do with the page. */
    public final Access access() {
        return access;
    }

    /** Whether this node waits for an answer. */
    public final boolean isRequested() {
        return requested != Access.ABSENT;
    }

    /** Whether the page is at its home, and no node has accessed it yet. */
    public final boolean isUntouched() {
        return untouched;
    }

    /** Notes an access by this node. */
    public final void touch() {
        untouched = false;
        unreadPush = false;
    }
}
