package io.queztl.gpu.compile;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Chooses registers and writes the code, in one pass. When registers run out, the value whose next
 * use is furthest goes to its home. The first edge into a block decides what the registers hold
 * there, and later edges move values to match.
 */
final class Allocator {
    /** The registers of each kind that are left free for the values inside a loop. */
    private static final int RESERVE = 3;

    private final Assembler code;
    private final Coroutines coroutines;
    private final List<Run> runs;
    private final Liveness liveness;
    private final Moves moves;
    private final Map<Run, Registers> atStart = new HashMap<>();
    private final Virtual.Positions barriers = new Virtual.Positions();

    /** The heads of the loops around the current block, the innermost first. */
    private final ArrayDeque<Run> loops = new ArrayDeque<>();

    /** Edges whose moves follow the last block. */
    private final List<Runnable> detours = new ArrayList<>();

    private Registers state = new Registers();
    private long occupied;
    private int position;

    Allocator(Steps steps, Coroutines coroutines) {
        this.coroutines = coroutines;
        code = steps.assembler;
        runs = steps.runs;
        liveness = new Liveness(runs);
        moves = new Moves(code);
        for (Run run : runs) {
            for (int i = 0; i < run.steps.size(); i++) {
                if (run.steps.get(i).kind == Step.Kind.BARRIER) {
                    barriers.add(run.start + i);
                }
            }
        }
    }

    /** Writes all blocks; returns the size of a frame without its private variables. */
    int emit() {
        for (Run run : runs) {
            enter(run);
            for (Step step : run.steps) {
                if (!step.unused) {
                    emit(step);
                }
                position++;
            }
            leave(run);
        }
        detours.forEach(Runnable::run);
        return moves.frameBytes();
    }

    private static int end(Run head) {
        return Objects.requireNonNull(head.latch).end;
    }

    private void enter(Run run) {
        Stream.of(state.holders).filter(Objects::nonNull).forEach(this::forget);
        state = atStart.getOrDefault(run, state).filter(_ -> true);
        occupied = state.occupied();
        for (int i = 0; i < Registers.COUNT; i++) {
            Virtual holder = state.holders[i];
            if (holder != null) {
                holder.register = i;
            }
        }
        position = run.start;
        while (!loops.isEmpty() && end(loops.getFirst()) < position) {
            loops.pop();
        }
        if (run.latch != null) {
            loops.push(run);
            code.align(32);
        }
        code.bind(run.label);
    }

    private void hold(Virtual virtual, int register, boolean dirty) {
        virtual.register = register;
        state.holders[register] = virtual;
        occupied |= 1L << register;
        state.dirty |= dirty ? 1L << register : 0;
    }

    private void forget(Virtual virtual) {
        if (virtual.register >= 0) {
            state.holders[virtual.register] = null;
            occupied &= ~(1L << virtual.register);
            state.dirty &= occupied;
            virtual.register = -1;
        }
    }

    private void evict(Virtual virtual) {
        if (state.isDirty(virtual.register)) {
            moves.store(virtual.register, virtual);
        }
        forget(virtual);
    }

    private long free(boolean vector) {
        return Registers.usable(code, vector) & ~occupied;
    }

    /** Returns an empty register, without evicting a source of the step. */
    private int take(boolean vector, Step step) {
        if (free(vector) == 0) {
            Virtual victim = null;
            long furthest = -1;
            for (Virtual holder : state.holders) {
                if (holder != null
                        && holder.vector == vector
                        && !Arrays.asList(step.sources).contains(holder)) {
                    long next = nextUse(holder);
                    victim = next > furthest ? holder : victim;
                    furthest = Math.max(next, furthest);
                }
            }
            evict(Objects.requireNonNull(victim));
        }
        return Long.numberOfTrailingZeros(free(vector));
    }

    private long nextUse(Virtual virtual) {
        int next = virtual.uses.from(position);
        Run loop = loops.peek();
        if (loop == null || next <= end(loop)) {
            return next;
        }
        int again = virtual.uses.from(loop.start);
        return again < position ? end(loop) + again - loop.start : (1L << 32) + next;
    }

    private void emit(Step step) {
        if (step.kind == Step.Kind.BARRIER || step.kind == Step.Kind.CALL) {
            Stream.of(state.holders).filter(Objects::nonNull).forEach(this::evict);
        }
        Operand[] operands = place(step);
        int register = -1;
        for (int i = 0; i < operands.length; i++) {
            Virtual source = step.sources[i];
            if ((step.dying >> i & 1) != 0 && source.register >= 0) {
                register =
                        step.result != null && step.result.vector == source.vector
                                ? source.register
                                : register;
                forget(source);
            }
        }
        Virtual result = step.result;
        if (result != null) {
            forget(result);
            register = register < 0 ? take(result.vector, step) : register;
            hold(result, register, true);
        }
        if (step.kind == Step.Kind.COPY) {
            moves.load(register, operands[0]);
        }
        step.emitter.emit(Moves.operand(register).number(), operands);
        for (int i = 0; i < operands.length; i++) {
            if ((step.dying >> i & 1) != 0) {
                moves.release(step.sources[i]);
            }
        }
    }

    /** Loads the sources that must be in registers, and those that will be used again. */
    private Operand[] place(Step step) {
        int inMemory = step.inMemory;
        for (int i = step.sources.length - 1; i >= 0; i--) {
            Virtual source = step.sources[i];
            if (source.register < 0) {
                boolean worthLoading =
                        (step.dying >> i & 1) == 0
                                && free(source.vector) != 0
                                && source.uses.from(position + 1) < barriers.from(position);
                if ((inMemory >> i & 1) == 0 || worthLoading) {
                    int register = take(source.vector, step);
                    moves.load(register, moves.home(source));
                    hold(source, register, false);
                } else if (source.vector) {
                    inMemory = 0;
                }
            }
        }
        Operand[] operands = new Operand[step.sources.length];
        for (int i = 0; i < operands.length; i++) {
            Virtual source = step.sources[i];
            operands[i] = source.register < 0 ? moves.home(source) : Moves.operand(source.register);
        }
        return operands;
    }

    private void leave(Run run) {
        Run next = run.next;
        if (next == null) {
            coroutines.emitReturn(Context.DONE);
            return;
        }
        if (run.taken != null) {
            boolean swap = run.taken.index == run.index + 1;
            Run taken = swap ? next : run.taken;
            next = swap ? run.taken : next;
            List<Runnable> edge = edge(taken);
            Assembler.Label label = edge.isEmpty() ? taken.label : new Assembler.Label();
            code.jumpIf(swap ? run.condition ^ 1 : run.condition, label);
            if (!edge.isEmpty()) {
                detours.add(() -> code.bind(label));
                detours.addAll(edge);
                detours.add(() -> code.jump(taken.label));
            }
        }
        edge(next).forEach(Runnable::run);
        if (next.index <= run.index) {
            coroutines.emitRepeat(next.label);
        } else if (next.index > run.index + 1) {
            code.jump(next.label);
        }
    }

    private List<Runnable> edge(Run target) {
        Registers live = state.filter(virtual -> liveness.isLive(virtual, target));
        return moves.between(live, atStart.computeIfAbsent(target, _ -> plan(target, live)));
    }

    /** Decides what the registers hold at the start of a block. */
    private Registers plan(Run target, Registers live) {
        Registers plan = target.latch == null ? live.filter(_ -> true) : planLoop(target, live);
        for (int i = 0; i < Registers.COUNT; i++) {
            Virtual holder = plan.holders[i];
            if (holder != null) {
                boolean dirty =
                        target.latch == null
                                ? plan.isDirty(i) || holder.definitions.size() > 1
                                : holder.definitions.from(target.start) <= end(target);
                plan.dirty = plan.dirty & ~(1L << i) | (dirty ? 1L << i : 0);
            }
        }
        return plan;
    }

    /** Keeps and loads what a loop uses; if it has a barrier, keeps only what it assigns. */
    private Registers planLoop(Run head, Registers live) {
        int barrier = barriers.from(head.start);
        if (barrier <= end(head)) {
            return live.filter(virtual -> virtual.definitions.from(head.start) <= end(head));
        }
        Predicate<Virtual> used = virtual -> virtual.uses.from(head.start) <= end(head);
        Registers plan = live.filter(used);
        liveness.liveAt(head)
                .filter(used)
                .sorted(Comparator.comparingInt(virtual -> virtual.uses.from(head.start)))
                .limit(Registers.COUNT)
                .forEach(virtual -> {
                    long free = Registers.usable(code, virtual.vector) & ~plan.occupied();
                    if (plan.find(virtual) < 0 && Long.bitCount(free) > RESERVE) {
                        plan.holders[Long.numberOfTrailingZeros(free)] = virtual;
                    }
                });
        return plan;
    }
}
