package io.queztl.vmm.builder;

/** Prepares a guest for the instant at which a snapshot takes its state. */
public interface SaveListener {
    /** Does nothing. */
    SaveListener NONE = new SaveListener() {};

    /** Called just before the machine is paused for that. */
    default void beforeState() throws InterruptedException {}

    /** Called once the machine runs again, also after a failure; the files are still to come. */
    default void afterState() {}
}
