package io.queztl.base.process;

import io.queztl.linux.Log;
import java.util.function.Consumer;

/**
 * What the services of a node report. It is passed to them, so that each of several nodes in one
 * JVM can have its own. {@link #accept} takes changes of state.
 */
@FunctionalInterface
public interface NodeLog extends Consumer<String> {
    /** Reports a failure that the service continues after. */
    default void warn(String message) {
        accept(message);
    }

    /** Returns one that writes to the {@link Log} of this process. */
    static NodeLog of(Class<?> where) {
        return new NodeLog() {
            @Override
            public void accept(String message) {
                Log.info(where, message);
            }

            @Override
            public void warn(String message) {
                Log.warn(where, message);
            }
        };
    }
}
