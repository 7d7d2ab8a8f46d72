package io.queztl.gpu.ir;

import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A basic block. With two successors, the first is taken if the condition holds. Without any, the
 * work-item ends.
 */
public final class Block {
    public final List<Node> phis = new ArrayList<>(0);
    public final List<Node> nodes = new ArrayList<>();
    public final List<Block> predecessors = new ArrayList<>(2);
    public final List<Block> successors = new ArrayList<>(2);
    public @Nullable Node condition;

    /** The place in {@link Graph#blocks}. */
    public int index = -1;

    /** Whether all predecessors are known. */
    boolean sealed;
}
