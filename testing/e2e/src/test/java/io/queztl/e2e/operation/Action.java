package io.queztl.e2e.operation;

import io.queztl.api.access.Role;

/**
 * A step of a {@link Scenario}.
 *
 * @param number its place in the generated sequence
 * @param round the actions of one round run at once
 * @param delayMillis from the start of the round
 * @param host the one that is asked, or that has the fault
 */
record Action(int number, int round, int delayMillis, int host, Role role, Step step) {
    @Override
    public String toString() {
        return "%3d  round %d%s, n%d%s: %s"
                .formatted(
                        number,
                        round,
                        delayMillis == 0 ? "" : " + " + delayMillis + " ms",
                        host,
                        role == Role.ADMIN ? "" : ", " + role,
                        step);
    }
}
