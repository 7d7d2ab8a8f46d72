package io.queztl.emulator.bytecode;

import static java.lang.constant.ConstantDescs.INIT_NAME;
import static java.lang.constant.ConstantDescs.MTD_void;

import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.decode.Insn;
import io.queztl.emulator.jvm.HotSpot;
import io.queztl.linux.ForeignErrors;
import io.queztl.machine.memory.GuestMemory;
import java.lang.classfile.Attributes;
import java.lang.classfile.ClassFile;
import java.lang.constant.ClassDesc;
import java.lang.invoke.MethodHandles;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Makes a region's class from basic blocks. Stateless; any thread. */
public final class RegionCompiler {
    /** HotSpot compiles no longer method unless it is configured to. */
    private static final int MAX_BYTECODE = HotSpot.available() ? 30_000 : 8000;

    /** Ways to the parts of a hot region bring along ever more until they agree. */
    private static final int MAX_PASSES = 40;

    private static final ClassDesc NAME =
            ClassDesc.of(RegionCompiler.class.getPackageName() + ".Code");
    private static final ClassFile CLASS_FILE =
            ClassFile.of(
                    ClassFile.DebugElementsOption.DROP_DEBUG,
                    HotSpot.VERIFIES
                            ? ClassFile.StackMapsOption.STACK_MAPS_WHEN_REQUIRED
                            : ClassFile.StackMapsOption.DROP_STACK_MAPS);
    private static final MethodHandles.Lookup LOOKUP = MethodHandles.lookup();

    private RegionCompiler() {}

    /** Translates basic blocks like the other overload, without writing a dump. */
    public static @Nullable Region compile(
            Part entry,
            List<Part> parts,
            Map<Integer, Long> pages,
            GuestMemory memory,
            boolean smp,
            boolean hot) {
        return compile(entry, parts, pages, memory, smp, hot, null, 0);
    }

    /**
     * Translates basic blocks of 64-bit code.
     *
     * @param entry the part where execution begins
     * @param parts all of them, the entry too
     * @param pages the pages that the parts lie in: guest-physical address by distance
     * @param memory guest RAM
     * @param smp whether memory accesses must keep their order: there are several vCPUs
     * @param hot whether to emit the form for HotSpot's optimizing compiler, in which nothing is
     *     written to the CPU until it can be observed
     * @param dump where to write it, or null
     * @param linear guest-linear address of the first page where it was found, for {@code dump}
     * @return null if the code would be too long for HotSpot
     */
    public static @Nullable Region compile(
            Part entry,
            List<Part> parts,
            Map<Integer, Long> pages,
            GuestMemory memory,
            boolean smp,
            boolean hot,
            @Nullable RegionDump dump,
            long linear) {
        Plan plan = new Plan(entry, parts, memory, smp, hot);
        Emitter[] emitter = new Emitter[1];
        byte[] bytes = bytes(plan, emitter);
        for (int n = 0; bytes != null && plan.changed; n++) {
            if (n == MAX_PASSES) {
                throw new IllegalStateException("a hot region does not settle");
            }
            plan.changed = false;
            plan.keepRegisters();
            bytes = bytes(plan, emitter);
        }
        int length = bytes == null ? Integer.MAX_VALUE : length(bytes);
        if (bytes == null || length > MAX_BYTECODE) {
            return null;
        }
        if (dump != null) {
            dump.region(plan, linear, Objects.requireNonNullElse(pages.get(0), -1L), bytes);
        }
        Region r = instance(bytes);
        r.bytecode = length;
        int n = plan.insns.length;
        r.insns = plan.insns;
        r.distance = new int[n];
        r.remaining = new int[n];
        for (Part p : plan.parts) {
            for (int k = 0; k < p.insns.length; k++) {
                r.distance[p.first + k] = p.distance + p.insns[k].offset;
                r.remaining[p.first + k] = p.insns.length - k;
            }
        }
        r.exits = emitter[0].exits.toArray(new Exit[0]);
        r.calls = emitter[0].calls.toArray(new CallSite[0]);
        r.size = n;
        thunk(r, plan);
        int k = 0;
        if (pages.size() > 1) {
            r.spanDistance = new int[pages.size()];
            r.spanPhysical = new long[pages.size()];
            for (Map.Entry<Integer, Long> s : pages.entrySet()) {
                r.spanDistance[k] = s.getKey();
                r.spanPhysical[k++] = s.getValue();
            }
        }
        r.entries = new RegionEntry[plan.entries.size()];
        for (k = 0; k < r.entries.length; k++) {
            int distance = plan.entries.get(k).distance;
            long page = Objects.requireNonNull(pages.get(distance & -4096));
            r.entries[k] = new RegionEntry(r, k, distance, page + (distance & 4095));
        }
        return r;
    }

    /** Finds out whether a region does nothing but jump. */
    private static void thunk(Region r, Plan plan) {
        Part p = plan.entry;
        Insn last = p.last();
        for (int k = 0; k < p.insns.length - 1; k++) {
            if (!p.insns[k].row.semantics.equals("Hints.nop")) {
                return;
            }
        }
        if (plan.parts.size() > 1 || !Control.known(last)) {
            return;
        }
        if (last.row.semantics.equals("Branch.jmp")) {
            r.thunk = Region.Thunk.DIRECT;
            r.thunkDistance = p.target();
        } else if (last.row.semantics.equals("Branch.jmpIndirect")
                && last.mem
                && last.base == Cpu.BLOCK_RIP
                && last.index == Cpu.ZERO
                && last.segment < Cpu.FS
                && last.addressSize == 8) {
            r.thunk = Region.Thunk.INDIRECT;
            r.thunkDistance = (int) (p.distance + last.displacement);
        }
    }

    /** The class; null if the method is longer than a method can be. */
    private static byte @Nullable [] bytes(Plan plan, Emitter[] emitter) {
        try {
            return build(plan, emitter);
        } catch (IllegalArgumentException e) {
            // The class file library throws it at the end of the method.
            if (ForeignErrors.isMethodTooLong(e)) {
                return null;
            }
            throw e;
        }
    }

    private static byte[] build(Plan plan, Emitter[] emitter) {
        return CLASS_FILE.build(
                NAME,
                c ->
                        c.withFlags(ClassFile.ACC_FINAL | ClassFile.ACC_SUPER)
                                .withSuperclass(Emitter.REGION_CLASS)
                                .withMethodBody(
                                        INIT_NAME,
                                        MTD_void,
                                        0,
                                        b ->
                                                b.aload(0)
                                                        .invokespecial(
                                                                Emitter.REGION_CLASS,
                                                                INIT_NAME,
                                                                MTD_void)
                                                        .return_())
                                .withMethodBody(
                                        "run",
                                        Emitter.RUN,
                                        ClassFile.ACC_PUBLIC,
                                        b -> {
                                            emitter[0] = Emitter.of(b, plan);
                                            emitter[0].method();
                                        }));
    }

    /** Length of the bytecode of the last method. */
    private static int length(byte[] bytes) {
        return ClassFile.of()
                .parse(bytes)
                .methods()
                .getLast()
                .findAttribute(Attributes.code())
                .orElseThrow()
                .codeLength();
    }

    private static Region instance(byte[] bytes) {
        try {
            MethodHandles.Lookup made = LOOKUP.defineHiddenClass(bytes, false);
            return (Region) made.lookupClass().getDeclaredConstructor().newInstance();
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException("a region's class", e);
        }
    }
}
