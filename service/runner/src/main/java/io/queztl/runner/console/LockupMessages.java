package io.queztl.runner.console;

import java.util.function.Consumer;

/** Finds the messages with which Linux reports a CPU that is stuck, in the output of a console. */
public final class LockupMessages {
    private record Message(String text, String kind) {}

    private static final Message[] MESSAGES = {
        new Message("BUG: soft lockup - CPU#", "a soft lockup"),
        new Message("Watchdog detected hard LOCKUP", "a hard lockup"),
        new Message("-detected stall on CPU", "an RCU stall"),
        new Message("detected stalls on CPUs", "an RCU stall"),
    };

    /** For each message, how much of it the output ends with. */
    private final int[] matched = new int[MESSAGES.length];

    private volatile Consumer<String> listener = _ -> {};

    LockupMessages() {}

    /** Sets the listener, which receives the kind of each message, and must not wait. */
    public void onMessage(Consumer<String> kinds) {
        listener = kinds;
    }

    synchronized void scan(byte[] bytes, int start, int length) {
        for (int n = 0; n < MESSAGES.length; n++) {
            String text = MESSAGES[n].text;
            int count = matched[n];
            for (int at = start; at < start + length; at++) {
                if (bytes[at] != text.charAt(count)) {
                    count = bytes[at] == text.charAt(0) ? 1 : 0;
                } else if (++count == text.length()) {
                    count = 0;
                    listener.accept(MESSAGES[n].kind);
                }
            }
            matched[n] = count;
        }
    }
}
