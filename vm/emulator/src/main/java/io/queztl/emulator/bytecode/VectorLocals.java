package io.queztl.emulator.bytecode;

import static java.lang.constant.ConstantDescs.CD_double;
import static java.lang.constant.ConstantDescs.CD_long;

import io.queztl.emulator.cpu.Cpu;
import java.lang.classfile.CodeBuilder;
import java.lang.constant.ClassDesc;
import java.lang.constant.ConstantDescs;
import java.lang.constant.MethodTypeDesc;

/** Lanes of vector registers in the locals of hot regions: quadwords, as longs or as doubles. */
final class VectorLocals {
    private static final ClassDesc DOUBLE = ConstantDescs.CD_Double;

    private final CodeBuilder b;
    private final Plan plan;

    VectorLocals(CodeBuilder b, Plan plan) {
        this.b = b;
        this.plan = plan;
    }

    /** Fetches lanes from the CPU, as {@link RegisterUse} has them. */
    void load(long registers) {
        each(registers, this::loadLane);
    }

    /** Puts lanes into the CPU, as {@link RegisterUse} has them. */
    void store(long registers) {
        each(registers, this::storeLane);
    }

    private void each(long registers, LaneAction action) {
        for (int v = 0; registers >>> 16 != 0 && v < 16; v++) {
            if ((registers >> 16 + v & 1) != 0) {
                action.on(v, 0);
            }
            if ((registers >> 48 + v & 1) != 0) {
                action.on(v, 1);
            }
            if ((registers >> 32 + v & 1) != 0) {
                action.on(v, 2);
                action.on(v, 3);
            }
        }
    }

    /** What is done with a lane of a vector register. */
    private interface LaneAction {
        void on(int v, int lane);
    }

    private void loadLane(int v, int lane) {
        b.aload(HotEmitter.VECTORS).loadConstant(v * Cpu.VEC_STRIDE + lane).laload();
        setLane(v, lane);
    }

    private void storeLane(int v, int lane) {
        b.aload(HotEmitter.VECTORS).loadConstant(v * Cpu.VEC_STRIDE + lane);
        lane(v, lane);
        b.lastore();
    }

    private static int local(int v, int lane) {
        return HotEmitter.LANES + 8 * v + 2 * lane;
    }

    /** Pushes a quadword of a vector register. */
    void lane(int v, int lane) {
        if (plan.isDouble(v)) {
            b.dload(local(v, lane));
            b.invokestatic(DOUBLE, "doubleToRawLongBits", MethodTypeDesc.of(CD_long, CD_double));
        } else {
            b.lload(local(v, lane));
        }
    }

    /** Pushes a quadword of a vector register as a double. */
    void laneAsDouble(int v, int lane) {
        if (plan.isDouble(v)) {
            b.dload(local(v, lane));
        } else {
            b.lload(local(v, lane));
            toDouble();
        }
    }

    /** The long on the stack becomes the double of the same bits. */
    void toDouble() {
        b.invokestatic(DOUBLE, "longBitsToDouble", MethodTypeDesc.of(CD_double, CD_long));
    }

    /** The double on the stack becomes the long of the same bits. */
    void toBits() {
        b.invokestatic(DOUBLE, "doubleToRawLongBits", MethodTypeDesc.of(CD_long, CD_double));
    }

    /**
     * Pops a quadword into the local of a lane; {@link HotEmitter#wrote} says that it is the
     * guest's.
     */
    void setLane(int v, int lane) {
        if (plan.isDouble(v)) {
            toDouble();
            b.dstore(local(v, lane));
        } else {
            b.lstore(local(v, lane));
        }
    }

    /** As {@link #setLane}, from a double. */
    void setLaneFromDouble(int v, int lane) {
        if (plan.isDouble(v)) {
            b.dstore(local(v, lane));
        } else {
            toBits();
            b.lstore(local(v, lane));
        }
    }
}
