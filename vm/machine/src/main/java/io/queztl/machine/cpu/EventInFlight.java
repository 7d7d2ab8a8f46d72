package io.queztl.machine.cpu;

/**
 * An event that the CPU has accepted, from its interrupt controller or from an instruction, and
 * whose handler it has not entered yet. It is delivered first when the CPU resumes. A software
 * interrupt instruction is not such an event: RIP still points to it, and it runs again.
 *
 * @param kind the type of event
 * @param vector 0–255
 * @param errorCode the code pushed for the handler, or {@link #NO_ERROR_CODE}
 * @param conditions for #DB: the bits that DR6 shows after delivery, or 0 if DR6 already has them
 */
public record EventInFlight(Kind kind, int vector, int errorCode, long conditions) {
    /** For vectors that have no error code. */
    public static final int NO_ERROR_CODE = -1;

    /** No event. */
    public static final EventInFlight NONE = new EventInFlight(Kind.NONE, 0, NO_ERROR_CODE, 0);

    /** Where an event comes from. */
    public enum Kind {
        /** There is none. */
        NONE,
        /** A fault, trap or abort; CR2 is that of a page fault already. */
        EXCEPTION,
        /** The interrupt controller, which counts it as acknowledged. */
        INTERRUPT,
        /** NMI; further ones are blocked already. */
        NMI
    }
}
