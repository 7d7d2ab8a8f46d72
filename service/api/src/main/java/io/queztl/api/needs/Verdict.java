package io.queztl.api.needs;

/** What a need means for an action. */
public enum Verdict {
    /** It is no obstacle. */
    YES,
    /** What is needed goes with the VM. */
    COPY,
    /** The action is allowed, and the user is told what changes. */
    WARN,
    /** The action needs the user's consent, by an option. */
    ASK,
    /** The action is allowed while the VM runs. */
    RUNNING,
    /** The action is allowed while the VM is stopped. */
    STOPPED,
    /** The action is refused. */
    NO;

    /** Whether the action is refused without the user's consent. */
    public boolean refuses(boolean running) {
        return switch (this) {
            case YES, COPY, WARN -> false;
            case RUNNING -> !running;
            case STOPPED -> running;
            case ASK, NO -> true;
        };
    }
}
