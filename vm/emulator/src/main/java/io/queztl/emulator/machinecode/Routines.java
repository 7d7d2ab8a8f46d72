package io.queztl.emulator.machinecode;

import static io.queztl.emulator.machinecode.Assembler.EQUAL;
import static io.queztl.emulator.machinecode.Assembler.LOAD;
import static io.queztl.emulator.machinecode.Assembler.LOAD_ZERO_EXTENDED_16;
import static io.queztl.emulator.machinecode.Assembler.RAX;
import static io.queztl.emulator.machinecode.Assembler.RBP;
import static io.queztl.emulator.machinecode.Assembler.RBX;
import static io.queztl.emulator.machinecode.Assembler.RCX;
import static io.queztl.emulator.machinecode.Assembler.RDI;
import static io.queztl.emulator.machinecode.Assembler.RDX;
import static io.queztl.emulator.machinecode.Assembler.RSI;
import static io.queztl.emulator.machinecode.Assembler.RSP;
import static io.queztl.emulator.machinecode.Assembler.STORE;

import io.queztl.linux.NativeCode;
import java.util.Arrays;

/** The machine code that all regions share, before the first of them: at position 0 the way in. */
final class Routines {
    /** Position of the routine that leaves machine code. */
    final int leave;

    /** Position of the way from a closed entry to the RIP in rax, with the flags in the frame. */
    final int goTo;

    /** Position of the routine that finds the code of the RIP in rax; the zero flag tells if. */
    final int search;

    /** Position of the {@link #search} routine for 32-bit code. */
    final int search32;

    /** Position of a {@link #search} that also fills the table of returns. */
    final int searchReturn;

    /** Position of the routine that makes {@link Links}. */
    final int link;

    /** Position of the routine that reads the TSC. */
    final int time;

    /**
     * Positions of the routines that {@link Refill refill} the TLB of reads, and that of writes.
     */
    final int refillRead, refillWrite;

    final ShaRoutines sha;

    /** Writes them. */
    Routines(Assembler a) {
        int[] kept = {RBX, RBP, 12, 13, 14, 15};
        for (int r : kept) {
            push(a, r);
        }
        a.memory(STORE, 8, RSP, RDI, Frame.HOST_STACK);
        a.registers(LOAD, 8, RSP, RDI);
        int plain = a.label();
        vectors(a, plain, true);
        a.bind(plain);
        for (int guest = 0; guest < 16; guest++) {
            int h = Draft.host(guest);
            if (h != Assembler.NONE) {
                a.frame(LOAD, 8, h, 8 * guest);
            }
        }
        a.frame(LOAD_ZERO_EXTENDED_16, 4, RAX, Frame.FLAGS);
        a.int16(0x7F04); // add al, 0x7f
        a.int8(0x9E); // sahf
        a.frame(LOAD, 8, RAX, Frame.TARGET);
        a.throughFrame(4, Assembler.NONE, Frame.START);
        a.align();
        leave = a.length();
        a.frame(STORE, 8, RAX, 8 + Frame.TARGET);
        a.int8(0x58); // pop rax
        a.frame(STORE, 8, RAX, Frame.EXIT);
        a.frame(STORE, 8, RSP, Frame.CURRENT);
        for (int guest = 0; guest < 16; guest++) {
            int h = Draft.host(guest);
            if (h != Assembler.NONE) {
                a.frame(STORE, 8, h, 8 * guest);
            }
        }
        int out = a.label();
        vectors(a, out, false);
        a.bind(out);
        a.frame(LOAD, 8, RSP, Frame.HOST_STACK);
        for (int k = kept.length - 1; k >= 0; k--) {
            if (kept[k] > 7) {
                a.int8(0x41);
            }
            a.int8(0x58 | kept[k] & 7);
        }
        a.int8(0xC3);
        a.align();
        goTo = a.length();
        writeForwarding(a);
        int unknown = a.length();
        a.toRoutine(0xE8, leave);
        a.int32(-1);
        a.int32(Draft.GO_TO);
        a.align();
        search = a.length();
        writeSearch(a, false);
        a.align();
        searchReturn = a.length();
        writeReturnSearch(a, a.labelAt(search));
        a.align();
        link = a.length();
        Links.writeRoutine(a, search, unknown);
        a.align();
        search32 = a.length();
        writeSearch(a, true);
        a.align();
        time = a.length();
        writeTime(a);
        a.align();
        refillRead = a.length();
        Refill.writeForData(a, Frame.READ_TLB);
        a.align();
        refillWrite = a.length();
        Refill.writeForData(a, Frame.WRITE_TLB);
        sha = new ShaRoutines(a);
    }

    /**
     * Goes to newer code if the table has any: a call still names the entry that it was written
     * with.
     */
    private static void writeForwarding(Assembler a) {
        int none = a.label();
        place(a, RAX, Frame.HASH);
        a.memory(Assembler.CMP, 8, RAX, RSP, RCX, 0, Frame.JUMPS);
        a.jumpIf(Assembler.NOT_EQUAL, none);
        a.memory(LOAD, 8, RCX, RSP, RCX, 0, Frame.JUMPS + 8);
        a.memory(0x80, 4, 7, RCX, 0); // cmp byte [rcx], JMP: that entry is redirected too
        a.int8(0xE9);
        a.jumpIf(EQUAL, none);
        a.registers(0xFF, 4, 4, RCX); // jmp rcx
        a.bind(none);
    }

    private static void writeReturnSearch(Assembler a, int search) {
        int frame = 8; // the return address is on the stack
        place(a, RAX, Frame.HASH);
        a.memory(Assembler.CMP, 8, RAX, RSP, RCX, 0, frame + Frame.JUMPS);
        a.jumpIf(Assembler.NOT_EQUAL, search); // If that succeeds, the caller comes here again.
        a.frame(STORE, 8, RDX, frame + Frame.TEMPORARY);
        a.memory(LOAD, 8, RDX, RSP, RCX, 0, frame + Frame.JUMPS + 8);
        a.registers(Assembler.LOAD_ZERO_EXTENDED_8, 4, RCX, RAX);
        a.memory(STORE, 8, RAX, RSP, RCX, 3, frame + Frame.RETURN_RIPS);
        a.memory(STORE, 8, RDX, RSP, RCX, 3, frame + Frame.RETURN_CODE);
        a.frame(LOAD, 8, RDX, frame + Frame.TEMPORARY);
        a.int8(0xC3);
    }

    /** Puts the TSC into the guest's edx and eax, by the clock that the JVM has as well. */
    private static void writeTime(Assembler a) {
        int[] lost = {RDX, RSI, RDI, 8, 9, 10, 11}; // those that C functions need not keep
        a.memory(Assembler.LEA, 8, RSP, RSP, 8); // over the return address, to the frame
        a.frame(STORE, 8, RBX, 8 * RBX);
        for (int guest = 0; guest < 16; guest++) {
            int h = Draft.host(guest);
            if (Arrays.stream(lost).anyMatch(r -> r == h)) {
                a.frame(STORE, 8, h, 8 * guest);
            }
        }
        int saved = a.label();
        vectors(a, saved, false);
        a.bind(saved);
        a.registers(LOAD, 8, RBX, RSP);
        a.frame(LOAD, 8, RSP, Frame.HOST_STACK);
        a.memory(Assembler.LEA, 8, RSP, RSP, -40); // a timespec, and aligned as calls want it
        a.int8(0xBF); // mov edi, CLOCK_MONOTONIC
        a.int32(1);
        a.registers(LOAD, 8, RSI, RSP);
        a.int16(0xB848); // mov rax, clock_gettime
        a.int64(NativeCode.address("clock_gettime"));
        a.int16(0xD0FF); // call rax
        a.memory(LOAD, 8, RAX, RSP, 0);
        a.registers(0x69, 8, RAX, RAX); // imul rax, rax, 1000000000
        a.int32(1_000_000_000);
        a.memory(Assembler.ADD, 8, RAX, RSP, 8);
        a.registers(LOAD, 8, RSP, RBX);
        a.frame(Assembler.ADD, 8, RAX, Frame.TSC);
        a.frame(STORE, 4, RAX, 8 * RAX);
        a.registers(0xC1, 8, 5, RAX); // shr rax, 32
        a.int8(32);
        a.frame(STORE, 8, RAX, 8 * RDX);
        a.frame(0xC7, 4, 0, 4); // mov dword [rsp + 4], 0: the upper half of the guest's rax
        a.int32(0);
        int loaded = a.label();
        vectors(a, loaded, true);
        a.bind(loaded);
        a.frame(LOAD, 8, RBX, 8 * RBX);
        for (int guest = 0; guest < 16; guest++) {
            int h = Draft.host(guest);
            if (Arrays.stream(lost).anyMatch(r -> r == h)) {
                a.frame(LOAD, 8, h, 8 * guest);
            }
        }
        a.memory(Assembler.LEA, 8, RSP, RSP, -8);
        a.int8(0xC3);
    }

    /** Finds code by its physical address, and puts it where it is found by its linear one. */
    private static void writeSearch(Assembler a, boolean code32) {
        int frame = 8; // the return address is on the stack
        int miss = a.label();
        a.frame(STORE, 8, RDX, frame + Frame.TEMPORARY);
        a.registers(LOAD, 4, RCX, RAX);
        a.registers(0xC1, 4, 5, RCX); // shr ecx, 8
        a.int8(8);
        a.immediate(4, 4, RCX, 0xFFF0);
        a.registers(LOAD, 8, RDX, RAX);
        a.memory(Assembler.SUB, 8, RDX, RSP, RCX, 0, frame + Frame.FETCH_TLB);
        a.immediate(7, 8, RDX, 4095);
        int refill = a.label();
        int known = a.label();
        a.jumpIf(Assembler.ABOVE, refill);
        a.bind(known);
        a.memory(LOAD, 8, RDX, RSP, RCX, 0, frame + Frame.FETCH_TLB + 8);
        a.registers(Assembler.ADD, 8, RDX, RAX);
        if (code32) {
            a.registers(0xF7, 8, 2, RDX); // not: see Frame.code
        }
        int found = a.label();
        place(a, RDX, Frame.PHYSICAL_HASH);
        a.memory(Assembler.CMP, 8, RDX, RSP, RCX, 1, frame + Frame.CODE);
        a.jumpIf(EQUAL, found);
        a.immediate(0, 4, RCX, 8); // add: the second of that place
        a.memory(Assembler.CMP, 8, RDX, RSP, RCX, 1, frame + Frame.CODE);
        a.jumpIf(Assembler.NOT_EQUAL, miss);
        a.bind(found);
        a.memory(LOAD, 8, RDX, RSP, RCX, 1, frame + Frame.CODE + 8);
        a.frame(0x81, 4, 7, frame + Frame.FILLED_COUNT); // cmp dword [...], MAX_FILLED
        a.int32(Frame.MAX_FILLED);
        a.jumpIf(Assembler.ABOVE_OR_EQUAL, miss);
        place(a, RAX, Frame.HASH);
        a.memory(0x83, 8, 7, RSP, RCX, 0, frame + Frame.JUMPS); // cmp qword [...], 1: empty?
        a.int8(1);
        a.memory(STORE, 8, RAX, RSP, RCX, 0, frame + Frame.JUMPS);
        a.memory(STORE, 8, RDX, RSP, RCX, 0, frame + Frame.JUMPS + 8);
        int noted = a.label();
        a.jumpIf(Assembler.ABOVE, noted);
        a.frame(LOAD, 4, RDX, frame + Frame.FILLED_COUNT);
        a.memory(STORE, 4, RCX, RSP, RDX, 2, frame + Frame.FILLED);
        a.frame(0x83, 4, 0, frame + Frame.FILLED_COUNT); // add dword [...], 1
        a.int8(1);
        a.bind(noted);
        a.frame(LOAD, 8, RDX, frame + Frame.TEMPORARY);
        a.registers(Assembler.CMP, 4, RAX, RAX);
        a.int8(0xC3);
        a.bind(miss);
        a.frame(LOAD, 8, RDX, frame + Frame.TEMPORARY);
        a.registers(0x85, 8, RSP, RSP); // test rsp, rsp
        a.int8(0xC3);
        a.bind(refill);
        Refill.writeForFetch(a, known, miss);
    }

    /** The offset of an address's place in a table of code, in rcx. */
    static void place(Assembler a, int register, int hash) {
        a.registers(0x69, 4, RCX, register); // imul ecx, register, hash
        a.int32(hash);
        a.registers(0xC1, 4, 5, RCX); // shr ecx, HASH_SHIFT
        a.int8(Frame.HASH_SHIFT);
        a.immediate(4, 4, RCX, Frame.HASH_MASK);
    }

    private static void push(Assembler a, int register) {
        if (register > 7) {
            a.int8(0x41);
        }
        a.int8(0x50 | register & 7);
    }

    /** Loads or stores the vector registers and MXCSR if the frame has them. */
    private static void vectors(Assembler a, int otherwise, boolean load) {
        a.frame(0x83, 4, 7, Frame.VECTORS); // cmp dword [rsp + VECTORS], 0
        a.int8(0);
        a.jumpIf(EQUAL, otherwise);
        int mxcsr = Assembler.MAP_0F | 0xAE;
        if (load) {
            a.frame(mxcsr, 4, 3, Frame.HOST_MXCSR);
            int x87 = withoutX87(a);
            a.frame(0xD9, 4, 7, Frame.HOST_CONTROL); // fnstcw
            a.frame(mxcsr, 4, 1, Frame.X87_AREA); // fxrstor
            a.bind(x87);
            a.frame(mxcsr, 4, 2, Frame.MXCSR);
        } else {
            a.frame(mxcsr, 4, 3, Frame.MXCSR);
        }
        for (int v = 0; v < 16; v++) {
            a.int8(0xC5); // vmovups ymm, [rsp + ...] or back
            a.int8(v > 7 ? 0x7C : 0xFC);
            a.int8(load ? 0x10 : 0x11);
            a.operand(v, RSP, Assembler.NONE, 0, Frame.YMM + 32 * v);
        }
        if (!load) {
            int x87 = withoutX87(a);
            a.frame(mxcsr, 4, 0, Frame.X87_AREA); // fxsave
            a.int16(0xE3DB); // fninit
            a.frame(0xD9, 4, 5, Frame.HOST_CONTROL); // fldcw
            a.bind(x87);
            a.frame(mxcsr, 4, 2, Frame.HOST_MXCSR);
            a.int8(0xC5); // vzeroupper
            a.int8(0xF8);
            a.int8(0x77);
        }
    }

    /** A label that is gone to if the frame has no x87 state. */
    private static int withoutX87(Assembler a) {
        a.frame(0xF6, 1, 0, Frame.VECTORS);
        a.int8(Frame.X87);
        int label = a.label();
        a.jumpIf(EQUAL, label);
        return label;
    }
}
