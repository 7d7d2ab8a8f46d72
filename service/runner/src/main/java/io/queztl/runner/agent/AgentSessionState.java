package io.queztl.runner.agent;

import io.queztl.machine.state.Bytes;
import org.jspecify.annotations.Nullable;

/**
 * The saved stream counters of a program in the guest.
 *
 * @param sent bytes of input sent to it
 * @param consumed how many of those it has read
 * @param output bytes of standard output for which no window credit was returned
 * @param errors likewise for standard error
 * @param alone it is detached
 * @param status its exit status, once it has exited
 * @param client null unless a client can resume it after a migration
 */
public record AgentSessionState(
        int id,
        long sent,
        long consumed,
        long output,
        long errors,
        boolean alone,
        @Nullable Integer status,
        @Nullable Client client) {
    /**
     * What the client of a program needs after a migration.
     *
     * @param session the name under which it resumes the program
     */
    public record Client(String session, boolean inputEnded, Unwritten output, Unwritten errors) {}

    /**
     * Output that the client may not have received.
     *
     * @param offset how many bytes of the stream precede it
     */
    public record Unwritten(long offset, Bytes bytes) {}
}
