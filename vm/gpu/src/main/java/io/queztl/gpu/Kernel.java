package io.queztl.gpu;

import static io.queztl.gpu.device.GpuException.require;

import io.queztl.gpu.compile.CompiledKernel;
import io.queztl.gpu.device.Argument;
import io.queztl.gpu.device.Limits;
import io.queztl.gpu.device.NdRange;
import io.queztl.gpu.device.Parameter;
import io.queztl.gpu.interpret.Interpreter;
import io.queztl.gpu.ir.Executable;
import io.queztl.gpu.ir.Graph;
import io.queztl.gpu.ir.Inputs;
import io.queztl.gpu.lower.Translation;
import io.queztl.gpu.spirv.SpirvModule;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * An entry point of a program. It is translated when it is first launched or asked for its sizes;
 * each of those calls throws a {@link GpuException} if the device cannot run it. Thread-safe.
 */
public final class Kernel {
    private final Program program;
    private final SpirvModule.EntryPoint entry;
    private final List<Parameter> parameters;
    private final List<Integer> requiredLocalSize;
    private @Nullable Translated translated;

    private record Translated(Executable executable, int localBytes, int privateBytes) {}

    Kernel(
            Program program,
            SpirvModule.EntryPoint entry,
            List<Parameter> parameters,
            List<Integer> requiredLocalSize) {
        this.program = program;
        this.entry = entry;
        this.parameters = parameters;
        this.requiredLocalSize = requiredLocalSize;
    }

    public String name() {
        return entry.name();
    }

    public List<Parameter> parameters() {
        return parameters;
    }

    /** The three sizes of {@code reqd_work_group_size}, or none. */
    public List<Integer> requiredLocalSize() {
        return requiredLocalSize;
    }

    /** The size of the kernel's own local variables. */
    public int localBytes() {
        return translated().localBytes;
    }

    /** The size of the private variables of a work-item. */
    public int privateBytes() {
        return translated().privateBytes;
    }

    private synchronized Translated translated() {
        if (translated == null) {
            Engine engine = program.simulator.engine();
            Translation.Result result = program.translate(entry.function());
            Graph graph = result.graph();
            Executable executable =
                    engine == Engine.INTERPRETER || graph.irreducible
                            ? new Interpreter(graph)
                            : new CompiledKernel(graph, engine.lanes(), program.memory.size());
            translated = new Translated(executable, result.localBytes(), graph.privateBytes);
        }
        return translated;
    }

    /**
     * Checks the range and the arguments, compiles the kernel if need be, and returns a launch that
     * has not begun.
     */
    public Launch launch(NdRange range, List<Argument> arguments) {
        int[] inputs = new int[Inputs.COUNT];
        inputs[Inputs.DIMENSIONS] = range.dimensions();
        for (int i = 0; i < 3; i++) {
            require(
                    requiredLocalSize.isEmpty() || requiredLocalSize.get(i) == range.local(i),
                    "the local size is not the one that the kernel requires");
            inputs[Inputs.OFFSET + i] = (int) range.offset(i);
            inputs[Inputs.GLOBAL_SIZE + i] = (int) range.global(i);
            inputs[Inputs.LOCAL_SIZE + i] = range.local(i);
            inputs[Inputs.GROUPS + i] = (int) range.groups(i);
        }
        require(arguments.size() == parameters.size(), "the number of arguments is wrong");
        int input = Inputs.ARGUMENTS;
        long localEnd = localBytes();
        for (int i = 0; i < parameters.size(); i++) {
            Parameter parameter = parameters.get(i);
            boolean fits =
                    switch (arguments.get(i)) {
                        case Argument.Buffer(long address) -> {
                            inputs[input] = (int) address;
                            yield parameter.kind() == Parameter.Kind.GLOBAL
                                    || parameter.kind() == Parameter.Kind.CONSTANT;
                        }
                        case Argument.Local(long bytes) -> {
                            localEnd = localEnd + Limits.ALIGNMENT - 1 & -Limits.ALIGNMENT;
                            inputs[input] = Limits.MARGIN + (int) localEnd;
                            require(
                                    bytes >= 0 && bytes <= Limits.LOCAL_BYTES - localEnd,
                                    "the launch needs more than 64 KiB of local memory");
                            localEnd += bytes;
                            yield parameter.kind() == Parameter.Kind.LOCAL;
                        }
                        case Argument.Value(byte[] bytes) -> {
                            for (int at = 0; at < Math.min(bytes.length, parameter.bytes()); at++) {
                                inputs[input + at / 4] |= (bytes[at] & 0xff) << at % 4 * 8;
                            }
                            yield parameter.kind() == Parameter.Kind.VALUE
                                    && bytes.length == parameter.bytes();
                        }
                    };
            require(fits, "argument " + i + " has a wrong kind or size");
            input += Translation.words(parameter);
        }
        translated().executable.prepare(range);
        return new SimulatedLaunch(
                program.simulator, program.memory, translated().executable, range, inputs);
    }
}
