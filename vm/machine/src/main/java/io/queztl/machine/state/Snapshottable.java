package io.queztl.machine.state;

/**
 * A part of a machine that can be put down and picked up. Its state is a record of plain
 * components: numbers, booleans, strings, bytes, lists, sorted maps and other such records. Two
 * parts that behave alike from now on have equal states.
 *
 * @param <S> the record
 */
public interface Snapshottable<S extends Record> {
    /** Returns a copy of the state; the machine must be paused. */
    S state();

    /**
     * Replaces the state, also that of a part which was only just made.
     *
     * @throws IllegalArgumentException if the part cannot have such a state
     */
    void restore(S state);

    /**
     * The machine is reset: the part becomes what it was when it was switched on, but for what it
     * keeps without power.
     *
     * @param powerOn its state then
     */
    default void reset(S powerOn) {
        restore(powerOn);
    }
}
