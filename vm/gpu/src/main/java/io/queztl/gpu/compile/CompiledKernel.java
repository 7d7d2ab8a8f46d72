package io.queztl.gpu.compile;

import io.queztl.gpu.device.Limits;
import io.queztl.gpu.device.NdRange;
import io.queztl.gpu.ir.Executable;
import io.queztl.gpu.ir.Executor;
import io.queztl.gpu.ir.Graph;
import io.queztl.gpu.ir.HostCall;
import io.queztl.gpu.ir.HostCall.Environment;
import io.queztl.gpu.ir.Op;
import io.queztl.gpu.optimize.Loops;
import io.queztl.gpu.optimize.Optimizer;
import io.queztl.gpu.optimize.RowLayout;
import io.queztl.linux.NativeCode;
import java.lang.foreign.MemorySegment;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** A kernel as machine code, which is made once for each {@link RowLayout} that launches need. */
public final class CompiledKernel implements Executable {
    private final Graph graph;
    private final int lanes;
    private final long globalWindow;
    private final Map<RowLayout, Variant> variants = new HashMap<>();

    /**
     * The code for one layout.
     *
     * @param start the offset of the kernel's first instruction
     * @param privateBytes the size of the private variables of a row
     * @param frameBytes the size of the rest of a frame
     * @param coroutines whether each row has a frame of its own
     * @param streaming whether groups are flat and have no loop, in which one could wait for
     *     another
     */
    record Variant(
            RowLayout layout,
            NativeCode code,
            int start,
            int privateBytes,
            int frameBytes,
            boolean coroutines,
            boolean streaming,
            List<HostCall> calls) {}

    /**
     * Takes a graph that {@link Optimizer#simplify} has made.
     *
     * @param lanes 16 for AVX-512, or 8 for AVX2
     * @param globalWindow the size of the device memory that the kernel will run in
     */
    public CompiledKernel(Graph graph, int lanes, long globalWindow) {
        this.graph = graph;
        this.lanes = lanes;
        this.globalWindow = globalWindow;
    }

    @Override
    public void prepare(NdRange range) {
        variant(range);
    }

    @Override
    public Executor newExecutor(NdRange range, int[] inputs, Environment environment) {
        if (environment.global().byteSize() != globalWindow + Limits.GUARD
                || environment.local().byteSize() != Limits.LOCAL_WINDOW + Limits.GUARD) {
            throw new IllegalArgumentException("the kernel was compiled for other memories");
        }
        return new NativeExecutor(variant(range), range, inputs, environment);
    }

    private synchronized Variant variant(NdRange range) {
        return variants.computeIfAbsent(RowLayout.of(range, lanes), this::compile);
    }

    private Variant compile(RowLayout layout) {
        Loops loops = Optimizer.schedule(graph, layout);
        Assembler assembler = new Assembler(lanes);
        Coroutines coroutines = new Coroutines(assembler);
        int start = assembler.size();
        Steps steps = new Steps(assembler);
        boolean streaming = layout.flat() && !graph.dominators().hasLoop();
        new ControlLowering(
                        loops, steps, coroutines, new MemorySteps.Target(globalWindow, streaming))
                .lower();
        int frameBytes = new Allocator(steps, coroutines).emit();
        byte[] bytes = assembler.finish();
        NativeCode code = new NativeCode(bytes.length);
        code.code().copyFrom(MemorySegment.ofArray(bytes));
        int privateBytes = loops.graph().privateWindow() * lanes;
        return new Variant(
                layout,
                code,
                start,
                privateBytes,
                frameBytes,
                graph.contains(Op.BARRIER),
                streaming,
                graph.calls);
    }
}
