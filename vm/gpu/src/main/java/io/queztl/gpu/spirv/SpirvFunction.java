package io.queztl.gpu.spirv;

import static io.queztl.gpu.device.GpuException.require;

import io.queztl.gpu.device.GpuException;
import io.queztl.gpu.ir.Dominators;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** The body of a function and its control flow. Blocks may come in any order behind the first. */
public final class SpirvFunction {
    public final Instruction header;
    public final List<Instruction> parameters = new ArrayList<>();

    /** The instructions of each block, from its label to its jump. */
    public final List<List<Instruction>> blocks = new ArrayList<>();

    /** The targets of each block, in the order of its last instruction's operands. */
    public final int[][] successors;

    public final Dominators dominators;
    public final boolean reducible;

    private final Map<Integer, Integer> labels = new HashMap<>();
    private final Set<Integer> escaping = new HashSet<>();
    private final Set<Integer> loopHeads = new HashSet<>();

    SpirvFunction(SpirvModule module, Instruction header, List<Instruction> body) {
        this.header = header;
        for (Instruction instruction : body) {
            if (instruction.opcode() == Opcode.LABEL) {
                labels.put(instruction.result(), blocks.size());
                blocks.add(new ArrayList<>());
            }
            if (!blocks.isEmpty()) {
                blocks.getLast().add(instruction);
                noteEscapes(instruction);
            } else if (instruction.opcode() == Opcode.FUNCTION_PARAMETER) {
                parameters.add(instruction);
            }
        }
        if (blocks.isEmpty()) {
            throw new GpuException(
                    "the function '" + module.name(header.result()) + "' is not defined");
        }
        successors = new int[blocks.size()][];
        for (int i = 0; i < successors.length; i++) {
            successors[i] = targets(module, blocks.get(i).getLast());
        }
        dominators = new Dominators(successors);
        reducible = dominators.reducible();
        for (int from : dominators.order()) {
            for (int to : successors[from]) {
                require(to != 0, "a jump leads to the first block of a function");
                if (dominators.retreats(from, to)) {
                    loopHeads.add(to);
                }
            }
        }
    }

    /** Whether a variable may be used in another way than being loaded and stored as a whole. */
    public boolean escapes(int variable) {
        return escaping.contains(variable);
    }

    /** Whether a jump from a later block in the dominators' order leads to a block. */
    public boolean isLoopHead(int block) {
        return loopHeads.contains(block);
    }

    /** Literals are taken for ids, which errs on the safe side. */
    private void noteEscapes(Instruction instruction) {
        switch (instruction.opcode()) {
            case LOAD, VARIABLE, LIFETIME_START, LIFETIME_STOP -> {}
            case STORE -> escaping.add(instruction.operand(1));
            default -> {
                for (int i = 0; i < instruction.count(); i++) {
                    escaping.add(instruction.operand(i));
                }
            }
        }
    }

    private int[] targets(SpirvModule module, Instruction last) {
        return switch (last.opcode()) {
            case BRANCH -> new int[] {block(last.operand(0))};
            case BRANCH_CONDITIONAL -> new int[] {block(last.operand(1)), block(last.operand(2))};
            case SWITCH -> {
                int step = module.typeOf(last.operand(0)).bits > 32 ? 3 : 2;
                int[] targets = new int[1 + Math.max(0, last.count() - 2) / step];
                for (int i = 0; i < targets.length; i++) {
                    targets[i] = block(last.operand(1 + i * step));
                }
                yield targets;
            }
            case RETURN, RETURN_VALUE, UNREACHABLE -> new int[0];
            default -> throw new GpuException("a block ends with " + last);
        };
    }

    private int block(int label) {
        Integer index = labels.get(label);
        if (index == null) {
            throw new GpuException("the id " + label + " is no block of its function");
        }
        return index;
    }
}
