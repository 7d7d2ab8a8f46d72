package io.queztl.emulator.instrumentation;

/**
 * How one region of translated code comes to be, for the counters and the {@code
 * queztl.Translation} event. Used by one thread at a time.
 */
public final class Translation {
    /** What became of it. */
    public enum Outcome {
        /** vCPUs may enter it. */
        PUBLISHED,
        /** The bytecode was too long; a smaller region is tried next. */
        TOO_LONG,
        /** An error in the translator: the interpreter runs the code. */
        FAILED,
        /** The guest wrote to the code before the region was ready. */
        OVERTAKEN
    }

    private final Instrumentation sight;

    /** Guest-linear address of the block it is made for. */
    final long linear;

    /** Guest-physical address of that. */
    final long physical;

    /** Guest instructions. */
    final int instructions;

    /** Length of the bytecode; 0 if none was made. */
    int bytecode;

    /** Length of the machine code, if it was made at once. */
    int machineCode;

    /** What generating took. */
    long generateNanos;

    /** From the begin to the publication. */
    long publishNanos;

    private final long begin = System.nanoTime();

    Translation(Instrumentation sight, long linear, long physical, int instructions) {
        this.sight = sight;
        this.linear = linear;
        this.physical = physical;
        this.instructions = instructions;
    }

    /** Generated: {@code bytes} bytes of bytecode, or 0 if that is too long. */
    public void generated(int bytes) {
        generateNanos = System.nanoTime() - begin;
        bytecode = bytes;
        sight.generated(this);
        if (bytes == 0) {
            end(Outcome.TOO_LONG);
        }
    }

    /** Written as {@code bytes} bytes of the host's machine code. */
    public void written(int bytes) {
        generateNanos = System.nanoTime() - begin;
        machineCode = bytes;
        sight.generated(this);
    }

    /** Ends the translation; this is its last event. */
    public void end(Outcome outcome) {
        long now = System.nanoTime() - begin;
        publishNanos = outcome == Outcome.PUBLISHED ? now : 0;
        if (outcome == Outcome.FAILED) {
            generateNanos = now;
        }
        sight.ended(this, outcome);
    }
}
