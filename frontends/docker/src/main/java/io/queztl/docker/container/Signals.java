package io.queztl.docker.container;

import io.queztl.api.spec.SignalName;
import io.queztl.docker.http.DockerException;

/** Linux' signals by name, as numbered on x86-64 ({@code signal(7)}). */
final class Signals {
    static final int KILL = 9;
    static final int TERM = 15;

    private Signals() {}

    /**
     * Parses a signal: {@code SIGTERM}, {@code TERM} or {@code 15}.
     *
     * @param text empty for {@code otherwise}
     */
    static int number(String text, int otherwise) throws DockerException {
        if (text.isEmpty()) {
            return otherwise;
        }
        return SignalName.number(text)
                .orElseThrow(() ->
                        new DockerException(
                                DockerException.BAD_REQUEST, "Invalid signal: %s".formatted(text)));
    }
}
