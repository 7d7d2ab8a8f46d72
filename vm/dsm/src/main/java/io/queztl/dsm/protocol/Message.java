package io.queztl.dsm.protocol;

/**
 * The kinds of message about a page. A message is one word, so that none is allocated:
 *
 * <pre>
 *   7:0 kind   15:8 requester   23:16 count   31:24 flags   63:32 a set of nodes
 * </pre>
 */
public enum Message {
    /** To the home: the sender wants to read. */
    READ,
    /** To the home: the sender wants to write. */
    WRITE,
    /** From the home: send a copy to the requester, and push one to the set. */
    SHARE,
    /** From the home: give the page to the requester, which is to await {@code count} nodes. */
    HAND_OVER,
    /** From the home: drop the copy, and tell the requester. */
    INVALIDATE,
    /** To the requester: a copy. */
    SHARED,
    /** To the requester: the page is its own once {@code count} nodes have dropped theirs. */
    OWNED,
    /** To the requester: the sender has dropped its copy. */
    DROPPED,
    /** To a former reader: a copy that it has not asked for. */
    PUSH,
    /** From the home: an untouched page belongs to the receiver now. */
    ZERO,
    /** From the home: a push or a page of zeros has answered the request already. */
    ANSWERED,
    /** To the home: the sender's part of the transaction is complete. */
    DONE;

    /** Flag: the page's content follows; in {@link #HAND_OVER}, it is to be sent. */
    public static final int DATA = 1;

    /** Flag: the requester is to send {@link #DONE}. */
    static final int CONFIRM = 2;

    private static final Message[] ALL = values();

    long of(int requester, int count, int flags, int nodes) {
        return (long) nodes << 32 | flags << 24 | count << 16 | requester << 8 | code();
    }

    long of(int flags, int nodes) {
        return of(0, 0, flags, nodes);
    }

    /** The order of the constants is part of the stream's format. */
    @SuppressWarnings("EnumOrdinal")
    private int code() {
        return ordinal() + 1;
    }

    /**
     * Returns the kind of a message.
     *
     * @throws IllegalStateException if it has none
     */
    public static Message kind(long message) {
        int code = (int) message & 0xff;
        if (code < 1 || code > ALL.length) {
            throw new IllegalStateException("unknown page message " + code);
        }
        return ALL[code - 1];
    }

    /** Whether the page's content travels with a message. */
    public static boolean carriesData(long message) {
        return has(message, DATA) && kind(message) != HAND_OVER;
    }

    static int requester(long message) {
        return (int) message >>> 8 & 0xff;
    }

    static int count(long message) {
        return (int) message >>> 16 & 0xff;
    }

    static boolean has(long message, int flag) {
        return ((int) message >>> 24 & flag) != 0;
    }

    /** In {@link #SHARE} the nodes to push to; else those that did not read their last push. */
    static int nodes(long message) {
        return (int) (message >>> 32);
    }
}
