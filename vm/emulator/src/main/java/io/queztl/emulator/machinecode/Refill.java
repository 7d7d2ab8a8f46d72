package io.queztl.emulator.machinecode;

import static io.queztl.emulator.machinecode.Assembler.ABOVE_OR_EQUAL;
import static io.queztl.emulator.machinecode.Assembler.ADD;
import static io.queztl.emulator.machinecode.Assembler.CMP;
import static io.queztl.emulator.machinecode.Assembler.EQUAL;
import static io.queztl.emulator.machinecode.Assembler.LOAD;
import static io.queztl.emulator.machinecode.Assembler.NOT_EQUAL;
import static io.queztl.emulator.machinecode.Assembler.RAX;
import static io.queztl.emulator.machinecode.Assembler.RCX;
import static io.queztl.emulator.machinecode.Assembler.RDI;
import static io.queztl.emulator.machinecode.Assembler.RDX;
import static io.queztl.emulator.machinecode.Assembler.RSI;
import static io.queztl.emulator.machinecode.Assembler.RSP;
import static io.queztl.emulator.machinecode.Assembler.STORE;
import static io.queztl.emulator.machinecode.Assembler.SUB;

/**
 * Writes the code that fills a {@link HostTlb} after a miss: from the entry's victim, or by a walk
 * of 4-level page tables (SDM volume 3, 4.5). The walk changes nothing in the guest. Whatever would
 * fault, set an accessed or dirty bit, or reach anything but plain RAM is left to the MMU.
 *
 * <p>The code runs in a routine, with the linear address in rax and the offset of its slot in rcx.
 */
final class Refill {
    /** The routine's return address is on the stack. */
    private static final int FRAME = 8;

    private static final int R8 = 8;
    private static final int[] SCRATCH = {RDX, RSI, RDI, R8};
    private static final int OR = 0x0B, AND = 0x23, TEST = 0x85, BELOW = 2, NO_SIGN = 9;

    /** Extensions of the opcodes with an immediate, and of shifts. */
    private static final int OR_WITH = 1, AND_WITH = 4, LEFT = 4, RIGHT = 5, RIGHT_SIGNED = 7;

    private static final int LARGE = 0x80;

    private final Assembler a;
    private final int table;
    private final int block;
    private final int miss;

    private Refill(Assembler a, int table) {
        this.a = a;
        this.table = FRAME + table;
        block = FRAME + Frame.block(table);
        miss = a.label();
    }

    /**
     * Writes the routine for a failed lookup in a TLB of data, which has subtracted the entry's tag
     * from rax. It restores rax, and sets the zero flag if the lookup is worth repeating.
     */
    static void writeForData(Assembler a, int table) {
        Refill r = new Refill(a, table);
        int done = a.label();
        a.memory(ADD, 8, RAX, RSP, RCX, 0, r.table);
        r.scratch(STORE);
        r.victim(done);
        r.walk();
        a.bind(done);
        r.scratch(LOAD);
        a.registers(CMP, 4, RAX, RAX);
        a.int8(0xC3);
        a.bind(r.miss);
        r.scratch(LOAD);
        a.registers(TEST, 8, RSP, RSP);
        a.int8(0xC3);
    }

    /** Writes code for a miss in the TLB of fetches, which ends at one of two labels. */
    static void writeForFetch(Assembler a, int filled, int failed) {
        Refill r = new Refill(a, Frame.FETCH_TLB);
        r.scratch(STORE);
        r.walk();
        r.scratch(LOAD);
        a.jump(filled);
        a.bind(r.miss);
        r.scratch(LOAD);
        a.jump(failed);
    }

    private boolean fetches() {
        return table == FRAME + Frame.FETCH_TLB;
    }

    private boolean writes() {
        return table == FRAME + Frame.WRITE_TLB;
    }

    private void scratch(int opcode) {
        for (int register : SCRATCH) {
            a.frame(opcode, 8, register, FRAME + 8 * register);
        }
    }

    private void shift(int kind, int register, int bits) {
        a.registers(0xC1, 8, kind, register);
        a.int8(bits);
    }

    private void pageOfAddress(int register) {
        a.registers(LOAD, 8, register, RAX);
        a.immediate(AND_WITH, 8, register, -4096);
    }

    private void victimOffset(int register) {
        a.registers(LOAD, 4, register, RCX);
        a.immediate(AND_WITH, 4, register, 16 * (HostTlb.VICTIM_COUNT - 1));
    }

    private void victim(int swapped) {
        pageOfAddress(RDX);
        a.memory(CMP, 8, RDX, RSP, RCX, 0, table);
        a.jumpIf(EQUAL, miss); // the access crosses into the next page
        victimOffset(RSI);
        a.memory(CMP, 8, RDX, RSP, RSI, 0, block + HostTlb.VICTIMS);
        int other = a.label();
        a.jumpIf(NOT_EQUAL, other);
        for (int word = 0; word < 16; word += 8) {
            a.memory(LOAD, 8, RDX, RSP, RSI, 0, block + HostTlb.VICTIMS + word);
            a.memory(LOAD, 8, RDI, RSP, RCX, 0, table + word);
            a.memory(STORE, 8, RDX, RSP, RCX, 0, table + word);
            a.memory(STORE, 8, RDI, RSP, RSI, 0, block + HostTlb.VICTIMS + word);
        }
        a.jump(swapped);
        a.bind(other);
    }

    /**
     * Keeps the last entry in rdx, its address in rdi, the AND of all in esi, and their OR in r8.
     */
    private void walk() {
        a.registers(LOAD, 4, RDX, RAX);
        shift(RIGHT, RDX, 12);
        a.immediate(AND_WITH, 4, RDX, Frame.DEBUGGED_MARKS - 1);
        a.memory(0x80, 1, 7, RSP, RDX, 0, FRAME + Frame.DEBUGGED_PAGES); // cmp byte [...], 0
        a.int8(0);
        a.jumpIf(NOT_EQUAL, miss);
        a.registers(LOAD, 8, RDX, RAX);
        shift(LEFT, RDX, 16);
        shift(RIGHT_SIGNED, RDX, 16);
        a.registers(CMP, 8, RDX, RAX);
        a.jumpIf(NOT_EQUAL, miss);
        a.frame(LOAD, 8, RDI, FRAME + (writes() ? Frame.WRITE_ROOT : Frame.READ_ROOT));
        a.immediate(OR_WITH, 4, RSI, -1);
        a.registers(0x33, 4, R8, R8); // xor
        int gib = a.label();
        int twoMib = a.label();
        int leaf = a.label();
        level(39, miss);
        level(30, gib);
        level(21, twoMib);
        level(12, Assembler.NONE);
        a.jump(leaf);
        a.bind(gib);
        largePage(30, Frame.HUGE_PAGES, LargePages.HUGE_SHIFT, LargePages.HUGE_MARKS);
        a.jump(leaf);
        a.bind(twoMib);
        largePage(21, Frame.LARGE_PAGES, LargePages.SHIFT, LargePages.MARKS);
        a.bind(leaf);
        checkRights();
        if (!fetches()) {
            a.registers(LOAD, 8, R8, RDI);
            toHost();
        }
        if (writes()) {
            shift(RIGHT, R8, 12);
            a.frame(ADD, 8, R8, FRAME + Frame.CODE_PAGES);
            a.memory(0x80, 1, 7, R8, 0); // cmp byte [r8], 0
            a.int8(0);
            a.jumpIf(NOT_EQUAL, miss);
        }
        fill();
    }

    private void level(int shift, int large) {
        toHost();
        a.registers(LOAD, 8, RDX, RAX);
        shift(RIGHT, RDX, shift);
        a.immediate(AND_WITH, 4, RDX, 511);
        a.memory(LOAD, 8, RDX, RDI, RDX, 3, 0);
        a.registers(OR, 8, R8, RDX);
        // Only the last entry has these bits.
        a.immediate(OR_WITH, 4, RSI, HostTlb.DIRTY | HostTlb.IS_GLOBAL);
        a.registers(AND, 4, RSI, RDX);
        a.registers(LOAD, 8, RDI, RDX);
        a.frame(AND, 8, RDI, FRAME + Frame.ADDRESS_BITS);
        if (large != Assembler.NONE) {
            a.int16(0xC2F6); // test dl, LARGE
            a.int8(LARGE);
            a.jumpIf(NOT_EQUAL, large);
            // An entry that is not present must not lead to a page that was never touched.
            a.int16(0xC2F6);
            a.int8(HostTlb.PRESENT);
            a.jumpIf(EQUAL, miss);
        }
    }

    /** Turns the guest-physical address in rdi into the host's; reserved bits make it too high. */
    private void toHost() {
        int low = a.label();
        a.frame(CMP, 8, RDI, FRAME + Frame.RAM_START);
        a.jumpIf(BELOW, miss);
        a.frame(CMP, 8, RDI, FRAME + Frame.LOW_RAM_END);
        a.jumpIf(BELOW, low);
        a.frame(SUB, 8, RDI, FRAME + Frame.RAM_HOLE);
        a.frame(CMP, 8, RDI, FRAME + Frame.LOW_RAM_END);
        a.jumpIf(BELOW, miss);
        a.frame(CMP, 8, RDI, FRAME + Frame.RAM_BYTES);
        a.jumpIf(ABOVE_OR_EQUAL, miss);
        a.bind(low);
        a.frame(ADD, 8, RDI, FRAME + Frame.HOST_RAM);
    }

    private void largePage(int shift, int marks, int markShift, int markCount) {
        int offsets = (1 << shift) - 4096;
        a.registers(0xF7, 4, 0, RDI); // test: reserved bits, and PAT
        a.int32(offsets);
        a.jumpIf(NOT_EQUAL, miss);
        a.registers(LOAD, 4, RDX, RAX);
        a.immediate(AND_WITH, 4, RDX, offsets);
        a.registers(OR, 8, RDI, RDX);
        a.registers(LOAD, 8, RDX, RAX);
        shift(RIGHT, RDX, markShift);
        a.immediate(AND_WITH, 4, RDX, markCount - 1);
        a.registers(Assembler.MAP_0F | 0xBA, 8, 4, RAX); // bt rax, 63
        a.int8(63);
        a.registers(0x13, 4, RDX, RDX); // adc
        a.memory(0x80, 1, OR_WITH, RSP, RDX, 0, FRAME + marks);
        a.int8(fetches() ? LargePages.CODE : LargePages.DATA);
    }

    private void checkRights() {
        a.frame(TEST, 8, R8, block + HostTlb.FORBIDDEN);
        a.jumpIf(NOT_EQUAL, miss);
        a.registers(LOAD, 4, RDX, RSI);
        if (fetches()) {
            int lower = a.label();
            a.immediate(AND_WITH, 4, RDX, ~HostTlb.UPPER_HALF);
            a.registers(TEST, 8, RAX, RAX);
            a.jumpIf(NO_SIGN, lower);
            a.immediate(OR_WITH, 4, RDX, HostTlb.UPPER_HALF);
            a.bind(lower);
        }
        a.frame(AND, 4, RDX, block + HostTlb.MASK);
        a.frame(CMP, 4, RDX, block + HostTlb.WANTED);
        a.jumpIf(NOT_EQUAL, miss);
    }

    /** Does what {@link HostTlb#set} does, for the address in rdi. */
    private void fill() {
        if (!fetches()) {
            victimOffset(RDX);
            for (int word = 0; word < 16; word += 8) {
                a.memory(LOAD, 8, R8, RSP, RCX, 0, table + word);
                a.memory(STORE, 8, R8, RSP, RDX, 0, block + HostTlb.VICTIMS + word);
            }
            a.frame(0xC6, 1, 0, block + HostTlb.HAS_VICTIMS);
            a.int8(1);
        }
        pageOfAddress(RDX);
        a.registers(SUB, 8, RDI, RDX);
        a.memory(STORE, 8, RDX, RSP, RCX, 0, table);
        a.memory(STORE, 8, RDI, RSP, RCX, 0, table + 8);
        a.frame(0xFF, 8, 0, block + HostTlb.REFILLS); // inc
        a.registers(LOAD, 4, RDX, RCX);
        shift(RIGHT, RDX, 4);
        int global = a.label();
        int done = a.label();
        a.registers(0xF7, 4, 0, RSI); // test
        a.int32(HostTlb.IS_GLOBAL);
        a.jumpIf(NOT_EQUAL, global);
        list(HostTlb.LOCAL, done);
        a.jump(done);
        a.bind(global);
        list(HostTlb.GLOBAL, done);
        a.bind(done);
    }

    private void list(int list, int done) {
        a.memory(0xF6, 1, 0, RSP, RDX, 0, block + HostTlb.LISTED); // test
        a.int8(1 << list);
        a.jumpIf(NOT_EQUAL, done);
        a.memory(0x80, 1, OR_WITH, RSP, RDX, 0, block + HostTlb.LISTED);
        a.int8(1 << list);
        int count = block + HostTlb.COUNTS + 4 * list;
        a.frame(LOAD, 4, RDI, count);
        a.memory(STORE, 2, RDX, RSP, RDI, 1, block + HostTlb.LISTS + list * HostTlb.LIST_BYTES);
        a.frame(0xFF, 4, 0, count); // inc
    }
}
