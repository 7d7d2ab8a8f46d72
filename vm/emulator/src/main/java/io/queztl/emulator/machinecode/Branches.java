package io.queztl.emulator.machinecode;

import static io.queztl.emulator.machinecode.Assembler.CMP;
import static io.queztl.emulator.machinecode.Assembler.LEA;
import static io.queztl.emulator.machinecode.Assembler.LOAD;
import static io.queztl.emulator.machinecode.Assembler.NONE;
import static io.queztl.emulator.machinecode.Assembler.NOT_EQUAL;
import static io.queztl.emulator.machinecode.Assembler.RAX;
import static io.queztl.emulator.machinecode.Assembler.RCX;
import static io.queztl.emulator.machinecode.Assembler.STORE;

import io.queztl.emulator.bytecode.Part;
import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.decode.Insn;
import java.util.ArrayDeque;

/**
 * Writes the branches: jumps to parts of the region, and jumps to other regions through the frame's
 * jump table. Between regions the flags are in the frame, and rax has the new RIP.
 *
 * <p>Calls and returns also go through that table, but use the host's CALL and RET, since the
 * host's CPU predicts a return far better than a jump. It predicts the code after the CALL, so the
 * CALL is placed directly before the entry that the guest will return to ({@link #hostCall}).
 * Nothing stays on the host's stack: a guest that returns elsewhere only causes a misprediction.
 *
 * <p>A kernel returns to so many places that their slots in the jump table miss the host's caches.
 * So a call of 64-bit code notes its return in a small table, where RET looks first.
 */
final class Branches {
    /** Length of what {@link #hostCall} writes before an entry, without its padding. */
    static final int HOST_CALL = 12;

    private final Draft d;
    private final Assembler a;
    private final Operations operations;
    private final PrivilegeBranches privilege;

    /** Where the region's parts are, by distance. */
    private Targets targets = distance -> NONE;

    /** Ways out that a conditional jump takes, written behind the code. */
    private final ArrayDeque<Way> ways = new ArrayDeque<>();

    /** Knows the parts of the region. */
    interface Targets {
        /**
         * The label of the part at a distance, with the flags where it wants them, or {@link
         * Assembler#NONE}.
         */
        int label(int distance);
    }

    private record Way(int label, int distance, boolean inCpu, boolean inFrame) {}

    Branches(Draft d, Operations operations) {
        this.d = d;
        this.a = d.a;
        this.operations = operations;
        this.privilege = new PrivilegeBranches(d, this);
    }

    void start(Targets parts) {
        targets = parts;
        ways.clear();
    }

    /** Whether a part ends with a call, and not one by which code only asks where it is. */
    static boolean calls(Rule last, Part p) {
        return last.way == Rule.Way.CALL_INDIRECT
                || last.way == Rule.Way.CALL && p.target() != p.next();
    }

    /**
     * Goes to the code whose place in the table is in rcx; what follows is aligned for an entry.
     * The host's return address lands where the guest's rax is stored while no machine code runs.
     *
     * @param linked whether to use {@link Links}, which need only the RIP in rax
     */
    void hostCall(boolean linked) {
        a.nothing(-(a.length() + HOST_CALL) & 7);
        if (linked) {
            a.int16(0x3E3E); // prefixes without effect, for the same length
        }
        a.frame(LEA, 8, Assembler.RSP, 8);
        if (linked) {
            a.toRoutine(0xE8, d.linkRoutine());
        } else {
            a.throughFrame(2, RCX, Frame.JUMPS); // rsp is 8 further
        }
    }

    /**
     * Writes the branch at the end of a part; false if that is left to the interpreter. Of one that
     * {@link #calls} the {@link #hostCall} is still to come.
     *
     * @param back the label of the entry that a call returns to, or {@link Assembler#NONE}
     * @param linked whether the {@link #hostCall} is certain to be linked
     */
    boolean write(Insn i, Rule r, Part p, int back, boolean linked) {
        switch (r.way) {
            case SYSTEM_CALL -> {
                return privilege.call(p.next());
            }
            case SYSTEM_RETURN -> {
                return privilege.sysret(i);
            }
            case OPEN_ACCESS, CLOSE_ACCESS -> {
                return privilege.access(r.way == Rule.Way.OPEN_ACCESS);
            }
            default -> {}
        }
        if (i.operandSize != d.word || !operations.reaches(i)) {
            return false;
        }
        return switch (r.way) {
            case JUMP -> {
                goTo(p.target());
                yield true;
            }
            case JUMP_IF -> {
                d.loadFlags();
                goToIf(i.row.opcode & 15, p.target());
                yield true;
            }
            case JUMP_IF_RCX_ZERO, LOOP -> counted(i, r, p);
            case CALL -> {
                d.clobber();
                pushReturn(p, back);
                if (calls(r, p)) {
                    a.memory(LEA, d.word, RAX, d.spare(), p.target() - p.next());
                    if (!linked) {
                        find(d.exit(Draft.GO_TO | d.number));
                    }
                } else {
                    goTo(p.target());
                }
                yield true;
            }
            case RETURN -> {
                d.clobber();
                d.stack(0, false);
                d.onStack(LOAD, RAX);
                goBack(i);
                yield true;
            }
            case JUMP_INDIRECT -> {
                d.clobber();
                operations.target(i);
                find(d.slow());
                a.throughFrame(4, RCX, Frame.JUMPS + 8);
                yield true;
            }
            case CALL_INDIRECT -> {
                d.clobber();
                operations.target(i);
                find(d.slow());
                a.frame(STORE, 8, RAX, Frame.TEMPORARY);
                a.frame(STORE, 8, RCX, Frame.TEMPORARY2);
                pushReturn(p, back);
                a.frame(LOAD, 8, RAX, Frame.TEMPORARY);
                a.frame(LOAD, 8, RCX, Frame.TEMPORARY2);
                yield true;
            }
            default -> false;
        };
    }

    /** Pushes the return address, and leaves it in {@link Draft#spare}. */
    private void pushReturn(Part p, int back) {
        d.stack(-d.word, true);
        d.loadRip(d.spare(), p.next());
        d.onStack(STORE, d.spare());
        d.moveStack(-d.word);
        if (back != NONE && d.word == 8) {
            int slot = 8 * (p.next() & Frame.RETURN_SLOTS - 1);
            a.frame(STORE, 8, RAX, Frame.RETURN_RIPS + slot);
            a.loadAddress(RCX, back);
            a.frame(STORE, 8, RCX, Frame.RETURN_CODE + slot);
        }
    }

    /** What RET does when the address is in rax. */
    void goBack(Insn i) {
        if (d.word == 8) {
            int again = a.label();
            a.bind(again);
            a.registers(Assembler.LOAD_ZERO_EXTENDED_8, 4, RCX, RAX);
            a.memory(CMP, 8, RAX, Assembler.RSP, RCX, 3, Frame.RETURN_RIPS);
            a.jumpIf(NOT_EQUAL, d.searchReturn(again, d.slow()));
            a.memory(0xFF, 4, 6, Assembler.RSP, RCX, 3, Frame.RETURN_CODE); // push
        } else {
            find(d.slow());
            a.throughFrame(6, RCX, Frame.JUMPS + 8);
        }
        d.moveStack(d.word + (int) (i.immediate & 0xFFFF));
        a.int8(0xC3); // ret
    }

    /** JRCXZ and LOOP. */
    private boolean counted(Insn i, Rule r, Part p) {
        if (i.addressSize != d.word) {
            return false;
        }
        int rcx = Draft.host(Cpu.RCX);
        if (r.way == Rule.Way.LOOP) {
            a.memory(LEA, d.word, rcx, rcx, -1);
        }
        a.registers(LOAD, d.word, RCX, rcx);
        int jump = way(p.target());
        // jrcxz over a jump of 5 bytes, or to it
        if (r.way == Rule.Way.LOOP) {
            a.int16(0x05E3);
            a.jump(jump);
        } else {
            a.int16(0x02E3);
            a.int16(0x05EB);
            a.jump(jump);
        }
        return true;
    }

    /** Continues execution at a distance from the region's page. */
    void goTo(int distance) {
        int label = targets.label(distance);
        if (label != NONE) {
            a.jump(label);
        } else {
            leaveFor(distance);
        }
    }

    private void goToIf(int condition, int distance) {
        a.jumpIf(condition, way(distance));
    }

    /** Returns a label that jumps to a distance, with the flags as they are now. */
    private int way(int distance) {
        int label = targets.label(distance);
        if (label != NONE) {
            return label;
        }
        label = a.label();
        ways.add(new Way(label, distance, d.flagsInCpu, d.flagsInFrame));
        return label;
    }

    /** Writes what {@link #way} promised. */
    void writeWays() {
        while (!ways.isEmpty()) {
            Way w = ways.remove();
            a.bind(w.label);
            d.flagsInCpu = w.inCpu;
            d.flagsInFrame = w.inFrame;
            leaveFor(w.distance);
        }
    }

    /** To another region. */
    private void leaveFor(int distance) {
        d.saveFlags();
        d.loadRip(RAX, distance);
        toAnotherRegion();
    }

    /** To the RIP in rax, the flags being in the frame. */
    void toAnotherRegion() {
        find(d.exit(Draft.GO_TO | d.number));
        a.throughFrame(4, RCX, Frame.JUMPS + 8);
    }

    /** Finds the place for the RIP in rax: its offset is in rcx then. Changes flags. */
    private void find(int miss) {
        int again = a.label();
        a.bind(again);
        Routines.place(a, RAX, Frame.HASH);
        a.memory(CMP, 8, RAX, Assembler.RSP, RCX, 0, Frame.JUMPS);
        a.jumpIf(NOT_EQUAL, d.search(again, miss));
    }
}
