package io.queztl.api.control;

import java.io.IOException;

/** The consumer of a log or of events, which may leave before their end. */
@FunctionalInterface
public interface Follower {
    /** Returns whether to wait for more. */
    boolean wantsMore() throws IOException;
}
