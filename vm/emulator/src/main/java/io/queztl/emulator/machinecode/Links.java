package io.queztl.emulator.machinecode;

import static io.queztl.emulator.machinecode.Assembler.ADD;
import static io.queztl.emulator.machinecode.Assembler.CMP;
import static io.queztl.emulator.machinecode.Assembler.EQUAL;
import static io.queztl.emulator.machinecode.Assembler.LEA;
import static io.queztl.emulator.machinecode.Assembler.LOAD;
import static io.queztl.emulator.machinecode.Assembler.NOT_EQUAL;
import static io.queztl.emulator.machinecode.Assembler.RAX;
import static io.queztl.emulator.machinecode.Assembler.RCX;
import static io.queztl.emulator.machinecode.Assembler.RDX;
import static io.queztl.emulator.machinecode.Assembler.RSP;
import static io.queztl.emulator.machinecode.Assembler.STORE;
import static io.queztl.emulator.machinecode.Assembler.SUB;

import io.queztl.emulator.mmu.RawMemory;

/**
 * Turns the direct calls of 64-bit code into direct calls of the host. A kernel has more calls than
 * the host's branch predictor holds, and an indirect one would wait for the jump table, and only
 * then for the callee's code.
 *
 * <p>A call leads to the link routine at first, which patches it to lead to the <em>guard</em>
 * before the callee's entry. The guard goes back to the routine unless the vCPU's jump table names
 * that entry for the RIP in rax. A link is therefore only a prediction, and is never undone.
 */
final class Links {
    /**
     * The address of an entry that has a guard, modulo 8; all others are aligned. A guest could
     * forge a mark in the code's bytes.
     */
    private static final int GUARDED = 1;

    private static final int GUARD_BYTES = 38, JUMP_BYTES = 5;

    /** Where a guard has the lower half of its entry's address, counted from that entry. */
    private static final int OWN_ADDRESS = -6;

    private static final int JUMP = 0xE9, LESS_OR_EQUAL = 14;

    private Links() {}

    /**
     * Writes the guard of the entry that comes next.
     *
     * @param routine the position of the link routine, counted from the start of the code
     */
    static void writeGuard(Assembler a, int routine) {
        do {
            a.int8(0xCC); // Only a call may reach the routine, which writes before its end.
        } while ((a.length() + JUMP_BYTES + GUARD_BYTES & 7) != GUARDED);
        int mismatch = a.length();
        a.toRoutine(JUMP, routine);
        compareWithTable(a);
        a.jumpBackIf(NOT_EQUAL, mismatch);
        a.memory(0x81, 4, 7, RSP, RCX, 0, Frame.JUMPS + 8); // cmp dword [...], see place()
        a.int32(0);
        a.jumpBackIf(NOT_EQUAL, mismatch);
        if (a.length() - mismatch != JUMP_BYTES + GUARD_BYTES) {
            throw new IllegalStateException("a guard has another length than links assume");
        }
    }

    /** Completes the guards of a region that has got its address. */
    static void place(HostRegion region) {
        for (int offset : region.entries) {
            if ((offset & GUARDED) != 0) {
                long entry = region.address + offset;
                RawMemory.HOST.putInt(entry + OWN_ADDRESS, (int) entry);
            }
        }
    }

    private static void compareWithTable(Assembler a) {
        Routines.place(a, RAX, Frame.HASH);
        a.memory(CMP, 8, RAX, RSP, RCX, 0, Frame.JUMPS);
    }

    /**
     * Writes the link routine, which goes to the RIP in rax. The end of the host's call is at rsp.
     *
     * @param search the position of {@link Routines#search}
     * @param unknown the position of the way out, for a RIP without code
     */
    static void writeRoutine(Assembler a, int search, int unknown) {
        int found = a.label();
        compareWithTable(a);
        a.jumpIf(EQUAL, found);
        a.toRoutine(0xE8, search);
        a.jumpIf(NOT_EQUAL, a.labelAt(unknown));
        a.bind(found);
        a.frame(STORE, 8, RDX, Frame.TEMPORARY);
        a.frame(STORE, 8, RAX, Frame.TEMPORARY2);
        followReplacements(a);
        patch(a);
        a.frame(LOAD, 8, RDX, Frame.TEMPORARY);
        a.frame(LOAD, 8, RAX, Frame.TEMPORARY2);
        a.throughFrame(4, RCX, Frame.JUMPS + 8);
    }

    /** Puts the newest entry into the table and rdx, so that all vCPUs pass the same guard. */
    private static void followReplacements(Assembler a) {
        int again = a.label();
        int newest = a.label();
        a.bind(again);
        a.memory(LOAD, 8, RDX, RSP, RCX, 0, Frame.JUMPS + 8);
        a.memory(0x80, 4, 7, RDX, 0); // cmp byte [rdx], JMP
        a.int8(JUMP);
        a.jumpIf(NOT_EQUAL, newest);
        a.memory(LOAD, 4, RAX, RDX, 1);
        a.immediate(0, 4, RAX, JUMP_BYTES); // add
        a.jumpIf(LESS_OR_EQUAL, newest); // A closed entry jumps back to the routines.
        a.registers(ADD, 8, RDX, RAX);
        a.memory(STORE, 8, RDX, RSP, RCX, 0, Frame.JUMPS + 8);
        a.jump(again);
        a.bind(newest);
    }

    /**
     * Links the call to the entry in rdx, by one aligned write. A link only moves to newer code:
     * address spaces with different callees would otherwise rewrite it in turn.
     */
    private static void patch(Assembler a) {
        int done = a.label();
        a.registers(0xF6, 1, 0, RDX); // test dl, GUARDED
        a.int8(GUARDED);
        a.jumpIf(EQUAL, done);
        a.frame(LOAD, 8, RAX, 0);
        a.memory(LEA, 8, RDX, RDX, -GUARD_BYTES);
        a.registers(SUB, 8, RDX, RAX);
        a.memory(CMP, 4, RDX, RAX, -Integer.BYTES);
        a.jumpIf(LESS_OR_EQUAL, done);
        a.memory(STORE, 4, RDX, RAX, -Integer.BYTES);
        a.bind(done);
    }
}
