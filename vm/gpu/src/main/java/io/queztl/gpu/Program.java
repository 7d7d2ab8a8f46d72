package io.queztl.gpu;

import static io.queztl.gpu.device.GpuException.require;

import io.queztl.gpu.device.DeviceMemory;
import io.queztl.gpu.device.GpuException;
import io.queztl.gpu.ir.Graph;
import io.queztl.gpu.lower.Constants;
import io.queztl.gpu.lower.Translation;
import io.queztl.gpu.optimize.Optimizer;
import io.queztl.gpu.spirv.SpirvModule;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;

/** A loaded SPIR-V module. Thread-safe. */
public final class Program implements AutoCloseable {
    final Simulator simulator;
    final DeviceMemory memory;

    private final SpirvModule module;
    private final Constants constants;
    private final List<Kernel> kernels = new ArrayList<>();
    private final long address;
    private long nodes;
    private boolean closed;

    Program(Simulator simulator, SpirvModule module, DeviceMemory memory) {
        this.simulator = simulator;
        this.module = module;
        this.memory = memory;
        require(module.entryPoints().size() <= 4096, "the program has more than 4096 kernels");
        for (SpirvModule.EntryPoint entry : module.entryPoints()) {
            int function = entry.function();
            kernels.add(
                    new Kernel(
                            this,
                            entry,
                            Translation.parameters(module, function),
                            module.localSize(function)));
        }
        constants = new Constants(module);
        address =
                memory.allocate(constants.size())
                        .orElseThrow(() ->
                                new GpuException(
                                        "device memory has no room for the program's constants"));
        try {
            constants.initialize(memory, address);
        } catch (GpuException e) {
            memory.free(address);
            throw e;
        }
    }

    /** The kernels, in the module's order. */
    public List<Kernel> kernels() {
        return Collections.unmodifiableList(kernels);
    }

    /** The module's strings, in which the translator records the types of arguments. */
    public List<String> strings() {
        return Collections.unmodifiableList(module.strings());
    }

    /** Translates a kernel, and optimizes it if it will be compiled. */
    synchronized Translation.Result translate(int function) {
        require(!closed, "the program is closed");
        boolean compiled = simulator.engine() != Engine.INTERPRETER;
        Translation.Result result = Translation.translate(module, constants, function, compiled);
        Graph graph =
                compiled && !result.graph().irreducible
                        ? Optimizer.simplify(result.graph())
                        : result.graph();
        long size = graph.nodeCount() + 4L * graph.blocks.size();
        simulator.keepNodes(size);
        nodes += size;
        return new Translation.Result(graph, result.localBytes());
    }

    /** Frees the program's constants. Its launches must have returned. */
    @Override
    public synchronized void close() {
        if (!closed) {
            closed = true;
            simulator.keepNodes(-nodes);
            memory.free(address);
        }
    }
}
