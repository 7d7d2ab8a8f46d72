package io.queztl.gpu.compile;

import org.jspecify.annotations.Nullable;

/** A few machine instructions whose registers are not yet chosen. */
final class Step {
    final Kind kind;
    final @Nullable Virtual result;
    final Virtual[] sources;
    final Emitter emitter;

    /** The sources that may stay in memory, as bits. Of the vectors, only one will. */
    final int inMemory;

    /** The sources whose values are not needed afterwards, as bits. */
    int dying;

    /** Whether its result is overwritten before any use. */
    boolean unused;

    /** What the allocator must know about a step. */
    enum Kind {
        /** It is needed only for its result. */
        VALUE,
        /** Its result is its source; it has no instructions of its own. */
        COPY,
        EFFECT,
        /** It lets the other rows run, and no register survives. */
        BARRIER,
        /** It lets Java run, and no register survives. */
        CALL
    }

    /** Writes the instructions. */
    interface Emitter {
        /** The result's register may be that of a source. */
        void emit(int result, Operand[] sources);
    }

    Step(Kind kind, @Nullable Virtual result, int inMemory, Emitter emitter, Virtual... sources) {
        this.kind = kind;
        this.result = result;
        this.inMemory = inMemory;
        this.emitter = emitter;
        this.sources = sources;
    }
}
