package io.queztl.emulator.machinecode;

import io.queztl.emulator.bytecode.Part;
import io.queztl.emulator.cpu.X87;
import io.queztl.emulator.decode.Insn;
import io.queztl.machine.cpu.Feature;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Turns basic blocks of one guest page into machine code. Each can be entered from outside, with
 * the flags in the frame and the RIP in rax, or in the region's page.
 */
final class RegionWriter {
    private static final int PAGE = 4096;

    private final Rule.Book rules;

    /** Whether even dead flags are exact when the code is interrupted. */
    private final boolean exactFlags;

    private final Draft d;
    private final Assembler a;
    private final Operations operations;
    private final Branches branches;

    /** For each instruction of the region where its code begins. */
    private int[] starts = {};

    /** The region's parts, by distance modulo a page. */
    private final @Nullable Section[] sections = new Section[PAGE];

    /** The region's parts, in order. */
    private final List<Section> order = new ArrayList<>();

    private final List<Detour> detours = new ArrayList<>();

    /** A part while it is written. */
    private final class Section {
        final Part part;
        final Insn[] insns;

        /** Its number in the region. */
        int number;

        /** Number of its first instruction. */
        int first;

        /** For each instruction whether the flags before it can be seen; then those at the end. */
        final boolean[] seen;

        /** For each instruction, whether it may expose the flags outside the region. */
        final boolean[] shows;

        /** Where it begins, for the region itself. */
        int label;

        /** Where other regions enter it. */
        int entry;

        /** A part of the region jumps or falls through to it, with the flags in the CPU. */
        boolean reached;

        /** It is the target of a backward jump. */
        boolean head;

        /** Label of the host's call before its entry, if a call of the region returns to it. */
        int call = Assembler.NONE;

        /** That call is {@link Links linked}, because a direct call returns to it. */
        boolean linked;

        /** Position of another region's {@link HostRegion#call} for what follows it, or 0. */
        int elsewhere;

        boolean written;

        /** The way in from outside is written. */
        boolean hasEntry;

        Section(Part part) {
            this.part = part;
            this.insns = part.insns();
            this.seen = new boolean[insns.length + 1];
            this.shows = new boolean[insns.length];
            int vectors = 0;
            for (int n = 0; n < insns.length; n++) {
                Rule r = rules.of(insns[n]);
                shows[n] =
                        exactFlags
                                ? r.leaves(insns[n]) || (r.vectors & ~vectors) != 0
                                : r.way == Rule.Way.INTERPRET;
                vectors = r.way == Rule.Way.INTERPRET ? 0 : vectors | r.vectors;
            }
        }
    }

    /**
     * Writes for a host with certain features.
     *
     * @param exactFlags a fault or an interrupt finds all flags as they were, also those that the
     *     code behind it replaces unread: for comparisons, since no guest can use them
     */
    RegionWriter(Set<Feature> host, Routines routines, boolean exactFlags) {
        d = new Draft(routines);
        a = d.a;
        operations = new Operations(d);
        branches = new Branches(d, operations);
        rules = new Rule.Book(host);
        this.exactFlags = exactFlags;
    }

    /**
     * Writes a region.
     *
     * @param owner what will hold it
     * @param number its number
     * @param position where it will be, counted as the {@link Routines} are
     * @param parts less than a page apart
     * @param calls for each part where the {@link HostRegion#call} for what follows it is, or 0
     */
    HostRegion write(HostCode owner, int number, int position, List<Part> parts, int[] calls) {
        d.start(number, position, parts.getFirst().insns()[0].mode64);
        for (Section s : order) {
            sections[s.part.distance() & PAGE - 1] = null;
        }
        order.clear();
        detours.clear();
        for (int n = 0; n < calls.length; n++) {
            Part p = parts.get(n);
            if (at(p.distance()) == null) {
                Section s = new Section(p);
                s.elsewhere = calls[n];
                sections[p.distance() & PAGE - 1] = s;
                order.add(s);
            }
        }
        branches.start(this::label);
        int count = 0;
        int part = 0;
        int lowest = 0;
        int highest = 2 * PAGE;
        for (Section s : order) {
            s.number = part++;
            s.first = count;
            count += s.insns.length;
            s.label = a.label();
            s.entry = a.label();
            Section back = s.part.target() <= s.part.distance() ? at(s.part.target()) : null;
            if (back != null) {
                back.head = true;
            }
            Section next = at(s.part.next());
            if (next != null && calls(s) && s.elsewhere == 0) {
                next.call = a.label();
                next.linked |= isLinked(s);
            }
            int target = s.part.target();
            if (!calls(s) && at(target) instanceof Section jumpedTo) {
                jumpedTo.reached = true;
            }
            if (next != null && goesOn(s)) {
                next.reached = true;
            }
            if (target != Part.UNKNOWN) {
                lowest = Math.min(lowest, target);
                highest = Math.max(highest, target);
            }
        }
        findFlags();
        starts = new int[count];
        HostRegion region = new HostRegion(owner, number, count, order.size());
        region.lowest = lowest;
        region.highest = highest;
        for (Section s : order) {
            if (!s.written) {
                chain(s, region);
            }
        }
        branches.writeWays();
        writeDetours(region);
        for (Section s : order) {
            if (!s.hasEntry) {
                entry(s, region);
                a.jump(s.label);
            }
        }
        d.writeExits();
        return region;
    }

    /** The code of the last region written. */
    byte[] code() {
        return a.finish();
    }

    /** Where each of its instructions begins there. */
    int[] starts() {
        return starts;
    }

    /** See {@link Assembler#routineCalls}. */
    int[] routineCalls() {
        return a.routineCalls();
    }

    /** Its length in bytes. */
    int length() {
        return a.length();
    }

    private @Nullable Section at(int distance) {
        Section s = sections[distance & PAGE - 1];
        return s != null && s.part.distance() == distance ? s : null;
    }

    // ---- flags

    /** Finds backwards where the flags can be seen. */
    private void findFlags() {
        boolean changed = true;
        while (changed) {
            changed = false;
            for (int k = order.size() - 1; k >= 0; k--) {
                Section s = order.get(k);
                boolean before = s.seen[0];
                boolean seen = seenAtEnd(s);
                s.seen[s.insns.length] = seen;
                for (int n = s.insns.length - 1; n >= 0; n--) {
                    Insn i = s.insns[n];
                    Rule r = rules.of(i);
                    int flags = r.flags(i);
                    seen &= (flags & Rule.SETS) == 0;
                    seen |= (flags & Rule.READS) != 0 || s.shows[n];
                    s.seen[n] = seen;
                }
                s.seen[0] |= s.head && exactFlags;
                changed |= before != s.seen[0];
            }
        }
    }

    private boolean seenAtEnd(Section s) {
        Part p = s.part;
        boolean seen = false;
        if (p.fallsThrough()) {
            seen = seenAt(p.next());
        }
        if (p.jumps() || p.target() != Part.UNKNOWN) {
            seen |= seenAt(p.target());
        }
        return seen || !p.fallsThrough() && p.target() == Part.UNKNOWN;
    }

    private boolean seenAt(int distance) {
        Section s = at(distance);
        return s == null || s.seen[0];
    }

    // ---- parts

    /** As {@link Branches.Targets#label}. */
    private int label(int distance) {
        Section s = at(distance);
        if (s == null) {
            return Assembler.NONE;
        }
        if (s.seen[0]) {
            d.loadFlags();
        }
        return s.label;
    }

    /**
     * Writes a part and those that it falls through to. Most parts that are entered from outside,
     * such as functions and return targets, begin such a chain. Their entry code directly precedes
     * them, so it needs neither a jump nor another host cache line.
     */
    private void chain(Section first, HostRegion region) {
        Section s = first;
        entry(s, region);
        while (true) {
            part(s, region);
            int next = s.part.next();
            Section n = at(next);
            if (calls(s)) {
                if (n == null || n.call == Assembler.NONE) {
                    callElsewhere(s);
                    return;
                }
                if (n.written) {
                    a.jump(n.call);
                    return;
                }
                entry(n, region);
                s = n;
                continue;
            }
            if (!goesOn(s)) {
                return;
            }
            if (n == null || n.written) {
                branches.goTo(next);
                return;
            }
            if (n.seen[0]) {
                d.loadFlags();
            }
            s = n;
        }
    }

    private boolean calls(Section s) {
        return Branches.calls(rules.of(s.insns[s.insns.length - 1]), s.part);
    }

    /** Whether a part ends with a direct call of 64-bit code, by a host's call in this region. */
    private boolean isLinked(Section s) {
        return d.word == 8
                && s.elsewhere == 0
                && rules.of(s.insns[s.insns.length - 1]).way == Rule.Way.CALL;
    }

    /** Compilers align functions, or at least put no jump to them nearby. */
    private boolean mayBeFunction(Section s) {
        return d.word == 8 && (!s.reached || s.part.distance() % 16 == 0);
    }

    /** The label of the entry that a part's call returns to, or {@link Assembler#NONE}. */
    private int returnEntry(Section s) {
        if (s.elsewhere != 0) {
            return a.labelAt(s.elsewhere + Branches.HOST_CALL);
        }
        return at(s.part.next()) instanceof Section next ? next.entry : Assembler.NONE;
    }

    /** Ends a call that returns to another region, or to code that is not translated. */
    private void callElsewhere(Section s) {
        if (s.elsewhere != 0) {
            a.toRoutine(0xE9, s.elsewhere);
        } else {
            branches.hostCall(isLinked(s));
            a.int8(0xCC); // where the CPU's wrong guess ends
        }
    }

    /** Whether the code of a part may be left at its end. */
    private boolean goesOn(Section s) {
        Insn last = s.insns[s.insns.length - 1];
        return s.part.fallsThrough()
                && switch (rules.of(last).way) {
                    case JUMP, JUMP_INDIRECT, CALL, CALL_INDIRECT, RETURN -> false;
                    default -> true;
                };
    }

    private void part(Section s, HostRegion region) {
        s.written = true;
        a.bind(s.label);
        d.flagsInCpu = s.seen[0] && s.reached;
        d.flagsInFrame = s.seen[0] && !s.reached;
        d.vectors = 0;
        d.distance = s.part.distance();
        d.instruction(s.first, s.seen[0], s.seen[0]);
        if (s.head) {
            d.clobber();
            a.frame(0x83, 4, 7, Frame.ATTENTION); // cmp dword [rsp + ATTENTION], 0
            a.int8(0);
            a.jumpIf(Assembler.NOT_EQUAL, d.exit(Draft.GO_ON | s.first));
        }
        count(s.insns.length);
        int x87 = 0;
        int n = 0;
        while (n < s.insns.length) {
            Span span = x87 == 0 && d.word == 8 ? Span.at(rules, s.insns, n) : null;
            if (span == null) {
                x87 = instruction(s, n++, region, x87);
            } else {
                span(s, span);
                n = span.end;
            }
        }
    }

    /** Writes an instruction; {@code x87} is as in {@link HostRegion#x87}, also what it returns. */
    private int instruction(Section s, int n, HostRegion region, int x87) {
        Insn i = s.insns[n];
        Rule r = rules.of(i);
        int number = s.first + n;
        begin(s, n);
        note(s, n, region, x87);
        boolean last = n == s.insns.length - 1;
        boolean loops = last && x87 != 0 && isLoop(s, r);
        if (loops) {
            a.frame(0xC7, 4, 0, Frame.X87_LOOP); // mov dword [rsp + X87_LOOP], x87
            a.int32(x87);
        } else if (last && i.row.end) {
            x87Pointers(region, x87);
        }
        if (i.mem && r.setsPointers) {
            region.x87Derived[number] = isDerived(s, n);
            d.notesAddress = !region.x87Derived[number];
        }
        boolean done =
                last && branches.write(i, r, s.part, returnEntry(s), isLinked(s))
                        || !needsShadow(s, r) && operations.write(i, r);
        if (!done) {
            d.clobber();
            d.leave(Draft.EXECUTE | number);
            d.flagsInCpu = true;
            d.flagsInFrame = true;
            d.vectors = r.way == Rule.Way.INTERPRET ? 0 : d.vectors;
        }
        region.resume[number] = last && !goesOn(s) ? 0 : a.length();
        int now = r.setsPointers ? number + 1 : r.loadsPointers ? 0 : x87;
        if (loops || last && !i.row.end) {
            x87Pointers(region, now);
        }
        if (loops) {
            a.frame(0xC7, 4, 0, Frame.X87_LOOP);
            a.int32(0);
        }
        return now;
    }

    private void begin(Section s, int n) {
        d.instruction(s.first + n, s.seen[n], s.seen[n + 1]);
        starts[s.first + n] = a.length();
    }

    private static void note(Section s, int n, HostRegion region, int x87) {
        int number = s.first + n;
        region.insns[number] = s.insns[n];
        region.distance[number] = s.part.distance();
        region.after[number] = s.insns.length - n - 1;
        region.x87[number] = x87;
    }

    // ---- spans

    /**
     * A span's instructions emitted one by one, for when their accesses are not in one known page.
     *
     * @param label where it begins; {@code back} is where the code continues after it
     * @param vectors as {@link Draft#vectors}
     * @param saved the flags were stored in the frame before it
     * @param inCpu where the flags must be after it; {@code inFrame} likewise
     */
    private record Detour(
            Section section,
            Span span,
            int label,
            int back,
            int vectors,
            boolean saved,
            boolean inCpu,
            boolean inFrame) {}

    /** Writes a span, but for what {@link #writeDetours} adds. */
    private void span(Section s, Span span) {
        int detour = a.label();
        int back = a.label();
        begin(s, span.first);
        d.clobber();
        boolean saved = d.flagsInFrame;
        span.lookUp(d, detour);
        int ahead = 0;
        for (int n = span.first; n < span.end; n++) {
            begin(s, n);
            ahead = span.write(d, operations, n, ahead);
        }
        if (ahead != 0) {
            d.moveStack(ahead);
        }
        a.bind(back);
        detours.add(
                new Detour(s, span, detour, back, d.vectors, saved, d.flagsInCpu, d.flagsInFrame));
        if (span.returns()) {
            branches.goBack(s.insns[span.end - 1]);
        }
    }

    private void writeDetours(HostRegion region) {
        for (Detour t : detours) {
            Section s = t.section;
            a.bind(t.label);
            d.flagsInCpu = false;
            d.flagsInFrame = t.saved;
            d.vectors = t.vectors;
            d.distance = s.part.distance();
            for (int n = t.span.first; n < t.span.end; n++) {
                int start = starts[s.first + n];
                if (n == t.span.end - 1 && t.span.returns()) {
                    begin(s, n);
                    note(s, n, region, 0);
                    d.clobber();
                    d.stack(0, false);
                    d.onStack(Assembler.LOAD, Assembler.RAX);
                } else {
                    instruction(s, n, region, 0);
                }
                starts[s.first + n] = start;
            }
            if (t.inCpu) {
                d.loadFlags();
            }
            if (t.inFrame) {
                d.saveFlags();
            }
            a.jump(t.back);
        }
    }

    /** A part that jumps back to itself: the x87's pointers are noted when that is over. */
    private boolean isLoop(Section s, Rule r) {
        return r.way == Rule.Way.JUMP_IF
                && s.insns[s.insns.length - 1].operandSize == d.word
                && s.part.target() == s.part.distance();
    }

    /**
     * Whether the address of an x87 instruction's operand can be found out until another takes its
     * place, because its registers stay as they are.
     */
    private boolean isDerived(Section s, int n) {
        Insn i = s.insns[n];
        for (int k = n + 1; k < s.insns.length; k++) {
            Insn next = s.insns[k];
            Rule r = rules.of(next);
            if (r.mayWrite(next, i.base) || r.mayWrite(next, i.index)) {
                return false;
            }
            if (next.mem && r.setsPointers) {
                return true;
            }
        }
        return false;
    }

    /**
     * Notes at the end of a part which was its last x87 instruction. Who leaves before that finds
     * it out from {@link HostRegion#x87}.
     */
    private void x87Pointers(HostRegion region, int x87) {
        if (x87 == 0) {
            return;
        }
        Insn i = region.insns[x87 - 1];
        d.loadRip(Assembler.RAX, d.distance + i.offset);
        a.frame(Assembler.STORE, 8, Assembler.RAX, Frame.X87_INSTRUCTION);
        int opcode = Frame.X87_RAN | X87.opcode(i.row.opcode, i.modrm);
        int segment = region.x87Segment(x87);
        if (segment != 0) {
            a.frame(0xC7, 4, 0, Frame.X87_OPCODE); // mov dword [rsp + X87_OPCODE], both
            a.int32(opcode | segment << 16);
        } else {
            a.frame(0xC7, 2, 0, Frame.X87_OPCODE); // mov word [rsp + X87_OPCODE], opcode
            a.int16(opcode);
        }
    }

    /** STI where the next instruction, which may be HLT, must come before any interrupt. */
    private boolean needsShadow(Section s, Rule r) {
        if (r.way != Rule.Way.SET_INTERRUPTS) {
            return false;
        }
        Section next = at(s.part.next());
        return next == null || rules.of(next.insns[0]).way == Rule.Way.INTERPRET;
    }

    private void count(int instructions) {
        if (d.flagsInCpu) {
            a.frame(Assembler.LOAD, 8, Assembler.RCX, Frame.COUNT);
            a.memory(Assembler.LEA, 8, Assembler.RCX, Assembler.RCX, instructions);
            a.frame(Assembler.STORE, 8, Assembler.RCX, Frame.COUNT);
        } else {
            a.frame(0x83, 8, 0, Frame.COUNT); // add qword [rsp + COUNT], instructions
            a.int8(instructions);
        }
    }

    /** Where other regions, and the interpreter, enter a part, whose code comes next. */
    private void entry(Section s, HostRegion region) {
        s.hasEntry = true;
        if (s.call != Assembler.NONE) {
            a.bind(s.call);
            branches.hostCall(s.linked);
            region.returnedTo[s.number] = true;
        } else if (mayBeFunction(s)) {
            Links.writeGuard(a, d.linkRoutine());
        } else {
            a.align();
        }
        a.bind(s.entry);
        region.entries[s.number] = a.length();
        region.entryDistance[s.number] = s.part.distance();
        a.frame(0x83, 4, 7, Frame.ATTENTION);
        a.int8(0);
        int leave = d.exit(Draft.GO_TO | s.first);
        a.jumpIf(Assembler.NOT_EQUAL, leave);
        if (s.part.distance() != 0) {
            a.memory(Assembler.LEA, 8, Assembler.RAX, Assembler.RAX, -s.part.distance());
        }
        a.frame(Assembler.STORE, 8, Assembler.RAX, Frame.BASE);
        d.flagsInCpu = false;
        d.flagsInFrame = true;
        if (s.seen[0] && s.reached) {
            d.loadFlags();
        }
    }
}
