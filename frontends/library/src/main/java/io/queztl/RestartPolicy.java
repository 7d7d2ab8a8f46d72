package io.queztl;

import io.queztl.api.spec.Restart;

/**
 * When a VM that has ended by itself is started again. The policy applies while the program runs,
 * and not after {@link Vm#stop} or {@link Vm#shutdown}.
 */
public final class RestartPolicy {
    /** The default. */
    public static final RestartPolicy NEVER = new RestartPolicy(Restart.NO);

    /** After any exit status. */
    public static final RestartPolicy ALWAYS =
            new RestartPolicy(new Restart(Restart.Policy.UNLESS_STOPPED, 0));

    /** After an exit status other than 0. */
    public static final RestartPolicy ON_FAILURE =
            new RestartPolicy(new Restart(Restart.Policy.ON_FAILURE, 0));

    private final Restart restart;

    private RestartPolicy(Restart restart) {
        this.restart = restart;
    }

    /** Returns {@link #ON_FAILURE}, limited to so many restarts in a row. */
    public static RestartPolicy onFailure(int maxRestarts) {
        if (maxRestarts < 1) {
            throw new IllegalArgumentException("maxRestarts must be positive, not " + maxRestarts);
        }
        return new RestartPolicy(new Restart(Restart.Policy.ON_FAILURE, maxRestarts));
    }

    Restart restart() {
        return restart;
    }

    /** Returns the policy in the syntax of {@code queztl run --restart}. */
    @Override
    public String toString() {
        return restart.toString();
    }
}
