package io.queztl.gpu.compile;

import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** A basic block of machine code. The code returns behind one without a successor. */
final class Run {
    final List<Step> steps = new ArrayList<>();
    final Assembler.Label label = new Assembler.Label();

    /** Where to go if the last step has left the processor's flags in the {@link #condition}. */
    @Nullable Run taken;

    int condition;
    @Nullable Run next;

    /** Its place in the code, and the positions of its first step and behind its last. */
    int index = -1;

    int start;
    int end;

    /** If it is the head of a loop, the block that jumps back. */
    @Nullable Run latch;

    List<Run> successors() {
        return next == null ? List.of() : taken == null ? List.of(next) : List.of(next, taken);
    }
}
