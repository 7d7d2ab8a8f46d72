package io.queztl.gpu.compile;

import io.queztl.gpu.compile.Assembler.Label;
import io.queztl.gpu.compile.Operand.Address;
import io.queztl.gpu.compile.Operand.Immediate;
import io.queztl.gpu.compile.Operand.Register;
import io.queztl.gpu.device.Limits;
import io.queztl.gpu.ir.Space;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/**
 * Every access of a kernel to memory. This class alone confines kernels: each step cuts its address
 * to the window of its memory in a scratch register, right before the access, and adds at most a
 * small constant, which the guard covers. So no value in any allocated register leads outside.
 *
 * <p>All of a window can be read, so loads need no mask.
 */
final class MemorySteps {
    private static final int RAX = Assembler.RAX;
    private static final int RCX = Assembler.RCX;
    private static final int RDX = Assembler.RDX;
    private static final int MASK = VectorSteps.MASK;
    private static final int NONE = Assembler.NONE;

    /** How far behind a cut address an access may be, so that the margin keeps it correct. */
    private static final int NEAR = Limits.MARGIN / 2;

    /** How far ahead of a stream the cache is asked for data. */
    private static final int AHEAD = 1024;

    private final Steps steps;
    private final Assembler code;
    private final VectorSteps vectors;
    private final long globalWindow;
    private final int privateWindow;
    private final boolean streaming;

    /** Two vector registers that are never allocated. */
    private final int indexes;

    private final int scratch;

    /** What rax and rcx hold, unless other scalar code or a label has come since {@link #cutAt}. */
    private final List<Cut> cuts = new ArrayList<>();

    private int cutAt;

    private record Cut(int register, Operand address, Access access) {}

    /**
     * What the accesses are compiled for.
     *
     * @param globalWindow the size of device memory
     * @param streaming whether later rows are likely to load what lies behind a row's data
     */
    record Target(long globalWindow, boolean streaming) {}

    /** An access of 1, 2 or 4 bytes in each lane, at a displacement from its address. */
    record Access(Space space, int bytes, int displacement) {}

    MemorySteps(VectorSteps vectors, Target target, int privateWindow) {
        this.vectors = vectors;
        globalWindow = target.globalWindow;
        streaming = target.streaming;
        this.privateWindow = privateWindow;
        steps = vectors.steps();
        code = steps.assembler;
        indexes = Registers.vectorCount(code) - 2;
        scratch = indexes + 1;
    }

    private int wrap(Space space) {
        return switch (space) {
            case GLOBAL -> (int) (globalWindow - 1);
            case LOCAL -> Limits.LOCAL_WINDOW - 1;
            case PRIVATE -> privateWindow - 4;
        };
    }

    /** The place at an offset that has been cut; the index is a register or -1. */
    private Address place(Space space, int index, int offset) {
        return switch (space) {
            case GLOBAL -> new Address(Context.GLOBAL, index, 0, offset);
            case LOCAL -> new Address(Context.LOCAL, index, 0, offset);
            case PRIVATE ->
                    new Address(Context.FRAME, index, 0, offset - privateWindow * code.lanes);
        };
    }

    /** Cuts a scalar address. In private memory, the place is that of the word of all lanes. */
    private Address confine(Access access, Operand address) {
        Space space = access.space;
        int spread = space == Space.PRIVATE ? code.lanes : 1;
        if (address instanceof Immediate(int value)) {
            return place(space, -1, (value + access.displacement & wrap(space)) * spread);
        }
        if (code.scalarEvents() != cutAt) {
            cuts.clear();
        }
        for (Cut cut : cuts) {
            int further = access.displacement - cut.access.displacement;
            if (cut.address.equals(address)
                    && cut.access.space == space
                    && space != Space.PRIVATE
                    && further >= 0
                    && further <= NEAR) {
                return place(space, cut.register, further);
            }
        }
        int register = !cuts.isEmpty() && cuts.getLast().register == RAX ? RCX : RAX;
        if (address instanceof Register(int number)) {
            code.scalar(0x8d, register, new Address(number, access.displacement)); // lea
        } else {
            code.move(register, address);
            code.arithmetic(Assembler.ADD, register, new Immediate(access.displacement));
        }
        code.arithmetic(Assembler.AND, register, new Immediate(wrap(space)));
        if (spread > 1) {
            code.scalar(0xc1, 4, new Register(register)); // shl
            code.emit(Integer.numberOfTrailingZeros(spread));
        }
        cuts.removeIf(cut -> cut.register == register);
        if (address instanceof Register) {
            cuts.add(new Cut(register, address, access));
        }
        cutAt = code.scalarEvents();
        return place(space, register, 0);
    }

    /** Cuts a vector of addresses into the register for indexes. */
    private void confine(Space space, int addresses) {
        code.vector(Mnemonic.VPAND, indexes, addresses, code.constant(_ -> wrap(space)));
        if (space == Space.PRIVATE) {
            int shift = Integer.numberOfTrailingZeros(code.lanes);
            code.vector(Mnemonic.SHIFT_WORDS, 6, indexes, new Register(indexes), shift, 0);
            code.vector(Mnemonic.VPADDD, indexes, indexes, code.constant(lane -> 4 * lane));
        }
    }

    Virtual loadScalar(Access access, Virtual address) {
        int opcode = access.bytes == 4 ? 0x8b : access.bytes == 2 ? 0x0fb7 : 0x0fb6;
        return steps.value(
                false,
                Steps.FIRST,
                (d, x) -> code.scalar(opcode, d, confine(access, x[0])),
                address);
    }

    void storeScalar(Access access, Virtual address, Virtual value) {
        steps.effect(
                Step.Kind.EFFECT,
                Steps.FIRST,
                (_, x) -> emitStore(access.bytes, confine(access, x[0]), Steps.number(x[1])),
                address,
                value);
    }

    private void emitStore(int bytes, Address place, int register) {
        if (bytes == 2) {
            code.emit(0x66);
        }
        code.scalar(bytes == 1 ? 0x88 : 0x89, register, place);
    }

    /** Loads one word into all lanes. */
    Virtual loadUniform(Access access, Virtual address) {
        return steps.value(
                true,
                Steps.FIRST,
                (d, x) -> code.vector(Mnemonic.VPBROADCASTD, d, 0, confine(access, x[0])),
                address);
    }

    /** Loads lanes that are neighbours in memory. */
    Virtual loadRow(Access access, Virtual address) {
        return steps.value(
                true,
                Steps.FIRST,
                (d, x) -> {
                    Address place = confine(access, x[0]);
                    emitLoadRow(access.bytes, d, place);
                    if (streaming && access.space == Space.GLOBAL) {
                        code.prefetch(
                                place(Space.GLOBAL, place.index(), place.displacement() + AHEAD));
                    }
                },
                address);
    }

    private void emitLoadRow(int bytes, int result, Address place) {
        Mnemonic opcode =
                bytes == 4
                        ? Mnemonic.VMOVUPS
                        : bytes == 2 ? Mnemonic.VPMOVZXWD : Mnemonic.VPMOVZXBD;
        code.vector(opcode, result, 0, place);
    }

    boolean canStoreRow(int bytes) {
        return bytes == 4 || code.evex;
    }

    void storeRow(Access access, Virtual address, Virtual value, Virtual mask) {
        steps.effect(
                Step.Kind.EFFECT,
                Steps.FIRST,
                (_, x) -> emitStoreRow(access.bytes, confine(access, x[0]), x),
                withMask(address, value, mask));
    }

    /** The sources of a store, which lack the mask if all lanes take part. */
    private Virtual[] withMask(Virtual address, Virtual value, Virtual mask) {
        return mask == steps.vector(-1)
                ? new Virtual[] {address, value}
                : new Virtual[] {address, value, mask};
    }

    private void emitStoreRow(int bytes, Address place, Operand[] sources) {
        int value = Steps.number(sources[1]);
        boolean masked = sources.length > 2;
        if (masked && !code.evex) {
            code.vector(Mnemonic.VPMASKMOVD_STORE, value, Steps.number(sources[2]), place);
            return;
        }
        if (masked) {
            vectors.emitMask(Steps.number(sources[2]));
        }
        Mnemonic opcode =
                bytes == 4
                        ? Mnemonic.VMOVUPS_STORE
                        : bytes == 2 ? Mnemonic.VPMOVDW : Mnemonic.VPMOVDB;
        code.vector(opcode, value, 0, place, NONE, masked ? MASK : 0);
    }

    /** Loads from any addresses, which include the displacement. */
    Virtual gather(Access access, Virtual addresses) {
        return steps.value(
                true,
                Steps.NO_SOURCE,
                (d, x) -> emitGather(access, d, Steps.number(x[0])),
                addresses);
    }

    private void emitGather(Access access, int result, int addresses) {
        Label done = new Label();
        confine(access.space, addresses);
        ifNeighbours(access, done, place -> emitLoadRow(access.bytes, result, place));
        Address places = place(access.space, indexes, 0);
        // The gather would wait for the old value of its register.
        code.vector(Mnemonic.VPXOR, result, result, new Register(result));
        if (code.evex) {
            emitFullMask();
            code.vector(Mnemonic.VPGATHERDD, result, 0, places, NONE, MASK);
        } else {
            code.vector(Mnemonic.VPCMPEQD, scratch, scratch, new Register(scratch));
            code.vector(Mnemonic.VPGATHERDD, result, scratch, places);
        }
        if (access.bytes < 4) {
            code.vector(
                    Mnemonic.VPAND,
                    result,
                    result,
                    code.constant(_ -> (1 << 8 * access.bytes) - 1));
        }
        code.bind(done);
    }

    private void emitFullMask() {
        code.vex(Mnemonic.KXNORW, 1, MASK, 0, new Register(0), NONE);
    }

    /** Takes the fast way if the indexes turn out to be those of a row. */
    private void ifNeighbours(Access access, Label done, Consumer<Address> row) {
        Label scattered = new Label();
        code.vector(Mnemonic.VPBROADCASTD, scratch, 0, new Register(indexes));
        code.vector(Mnemonic.VPADDD, scratch, scratch, code.constant(lane -> lane * access.bytes));
        code.vector(Mnemonic.VPXOR, scratch, scratch, new Register(indexes));
        vectors.emitTest(scratch);
        code.jumpIf(Assembler.NOT_EQUAL, scattered);
        code.moveLane(Mnemonic.VMOVD_STORE, indexes, new Register(RAX));
        row.accept(place(access.space, RAX, 0));
        code.jump(done);
        code.bind(scattered);
    }

    /** Stores to any addresses, which include the displacement. */
    void scatter(Access access, Virtual addresses, Virtual value, Virtual mask) {
        steps.effect(
                Step.Kind.EFFECT,
                Steps.NO_SOURCE,
                (_, x) -> emitScatter(access, x),
                withMask(addresses, value, mask));
    }

    private void emitScatter(Access access, Operand[] sources) {
        Label done = new Label();
        confine(access.space, Steps.number(sources[0]));
        if (canStoreRow(access.bytes)) {
            ifNeighbours(access, done, place -> emitStoreRow(access.bytes, place, sources));
        }
        int value = Steps.number(sources[1]);
        if (code.evex && sources.length > 2) {
            vectors.emitMask(Steps.number(sources[2]));
        } else if (code.evex) {
            emitFullMask();
        }
        if (code.evex && access.bytes == 4) {
            code.vector(
                    Mnemonic.VPSCATTERDD, value, 0, place(access.space, indexes, 0), NONE, MASK);
        } else {
            if (code.evex) {
                code.vex(Mnemonic.KMOVW_TO_GENERAL, 0, RCX, 0, new Register(MASK), NONE);
            } else if (sources.length > 2) {
                code.vector(Mnemonic.VMOVMSKPS, RCX, 0, sources[2]);
            } else {
                code.move(RCX, new Immediate(0xff));
            }
            emitLaneByLane(access, value);
        }
        code.bind(done);
    }

    /** Stores the lanes whose bits are set in ecx. */
    private void emitLaneByLane(Access access, int value) {
        int values = Context.SCRATCH + Context.VECTOR;
        Label next = new Label();
        Label test = new Label();
        code.vector(
                Mnemonic.VMOVUPS_STORE, indexes, 0, new Address(Context.CONTEXT, Context.SCRATCH));
        code.vector(Mnemonic.VMOVUPS_STORE, value, 0, new Address(Context.CONTEXT, values));
        code.emit(0x50 | RDX); // push
        code.jump(test);
        code.bind(next);
        code.scalar(0x0fb3, RAX, new Register(RCX)); // btr
        code.move(RDX, new Address(Context.CONTEXT, RAX, 2, values));
        code.move(RAX, new Address(Context.CONTEXT, RAX, 2, Context.SCRATCH));
        emitStore(access.bytes, place(access.space, RAX, 0), RDX);
        code.bind(test);
        code.scalar(0x0fbc, RAX, new Register(RCX)); // bsf
        code.jumpIf(Assembler.NOT_EQUAL, next);
        code.emit(0x58 | RDX); // pop
    }
}
