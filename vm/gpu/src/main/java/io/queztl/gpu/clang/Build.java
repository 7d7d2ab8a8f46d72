package io.queztl.gpu.clang;

import java.util.Collection;
import java.util.List;

/**
 * The outcome of compiling or linking.
 *
 * @param code the result; empty if the build failed or needs files
 * @param needed the guest's files that the build must be repeated with
 */
public record Build(String log, byte[] code, List<String> needed) {
    /** Returns a build that has failed. */
    public static Build failed(String log) {
        return new Build(log, new byte[0], List.of());
    }

    /** Returns a build that has succeeded. */
    public static Build of(String log, byte[] code) {
        return new Build(log, code, List.of());
    }

    static Build needing(Collection<String> paths) {
        return new Build("", new byte[0], List.copyOf(paths));
    }

    /** Whether it has neither a result nor a request for files. */
    public boolean hasFailed() {
        return code.length == 0 && needed.isEmpty();
    }
}
