package io.queztl.emulator.machinecode;

import static io.queztl.emulator.machinecode.Assembler.ADD;
import static io.queztl.emulator.machinecode.Assembler.EQUAL;
import static io.queztl.emulator.machinecode.Assembler.LOAD;
import static io.queztl.emulator.machinecode.Assembler.LOAD_ZERO_EXTENDED_16;
import static io.queztl.emulator.machinecode.Assembler.MAP_0F;
import static io.queztl.emulator.machinecode.Assembler.R10;
import static io.queztl.emulator.machinecode.Assembler.R11;
import static io.queztl.emulator.machinecode.Assembler.R9;
import static io.queztl.emulator.machinecode.Assembler.RAX;
import static io.queztl.emulator.machinecode.Assembler.RCX;
import static io.queztl.emulator.machinecode.Assembler.STORE;

import io.queztl.emulator.decode.Insn;
import java.util.Arrays;

/**
 * A region under construction: the code so far, and what is known at its end.
 *
 * <p>The guest's registers are those of the host, except for these: rax and rcx are free for the
 * code itself, and rsp points to the {@link Frame}. So the guest's rax, rcx and rsp are in r9, r10
 * and r11, and its r9, r10 and r11 in the frame.
 *
 * <p>The guest's arithmetic flags are in the CPU's, in the frame, in both, or dead.
 */
final class Draft {
    /** The host's register for each of the guest's, or {@link Assembler#NONE}. */
    private static final int[] HOST = {R9, R10, 2, 3, R11, 5, 6, 7, 8, -1, -1, -1, 12, 13, 14, 15};

    /** What an exit asks for, in the upper bits of its second word. */
    static final int EXECUTE = 0, GO_ON = 1 << 28, GO_TO = 2 << 28, VECTORS = 3 << 28;

    private static final int KIND = 7 << 28;

    final Assembler a = new Assembler();

    /**
     * Size of addresses, and of what calls put on the stack: 8, or 4 in 32-bit code. There all
     * addresses are computed in 32 bits, as the guest's would wrap around.
     */
    int word;

    private final Routines routines;

    /** Where the region will be, counted as the routines are. */
    private int position;

    /** Number of the region. */
    private int region;

    /** Exits that are emitted after the code: label, second word, where to continue or NONE. */
    private int[] exits = new int[256];

    private int exitCount;

    /**
     * Searches that are emitted after the code: label, where to continue, the target for a miss,
     * routine.
     */
    private int[] searches = new int[256];

    private int searchCount;

    /** The CPU has the guest's flags. */
    boolean flagsInCpu;

    /** The frame has them. */
    boolean flagsInFrame;

    /** Vector registers are the guest's: bits of {@link Frame#VECTORS}. */
    int vectors;

    /** Number of the instruction that is written. */
    int number;

    /** Whether the flags are live before the instruction, and after it. */
    boolean seenBefore, seenAfter;

    /** The address of its x87 operand is to be noted. */
    boolean notesAddress;

    /** Distance of its part from the region's page. */
    int distance;

    /** What {@link #stack} was asked for. */
    private int stackOffset;

    /** Its exit, or {@link Assembler#NONE}. */
    private int slow = Assembler.NONE;

    Draft(Routines routines) {
        this.routines = routines;
    }

    void start(int region, int position, boolean code64) {
        a.clear();
        word = code64 ? 8 : 4;
        searchCount = 0;
        this.region = region;
        this.position = position;
        exitCount = 0;
    }

    /** The host's register that has one of the guest's, or {@link Assembler#NONE}. */
    static int host(int guest) {
        return HOST[guest];
    }

    /** The next instruction. */
    void instruction(int number, boolean seenBefore, boolean seenAfter) {
        this.number = number;
        this.seenBefore = seenBefore;
        this.seenAfter = seenAfter;
        slow = Assembler.NONE;
    }

    // ---- flags

    /** Before something that changes the CPU's flags without the guest's knowing; needs rax. */
    void clobber() {
        if (seenBefore) {
            saveFlags();
        }
        flagsInCpu = false;
    }

    /** Puts the flags into the frame, if they are not there; needs rax. */
    void saveFlags() {
        if (flagsInFrame || !flagsInCpu) {
            return;
        }
        a.int8(0x9F); // lahf
        a.registers(MAP_0F | 0x90, 1, 0, RAX); // seto al
        a.frame(STORE, 2, RAX, Frame.FLAGS);
        flagsInFrame = true;
    }

    /** Puts the flags into the CPU, if they are not there; needs rax. */
    void loadFlags() {
        if (flagsInCpu || !flagsInFrame) {
            return;
        }
        a.frame(LOAD_ZERO_EXTENDED_16, 4, RAX, Frame.FLAGS);
        a.int16(0x7F04); // add al, 0x7f
        a.int8(0x9E); // sahf
        flagsInCpu = true;
    }

    /** The instruction has set flags. */
    void flagsChanged() {
        flagsInCpu = true;
        flagsInFrame = false;
    }

    // ---- the guest's registers

    /** Loads one of the guest's registers, all 64 bits. */
    void load(int target, int guest) {
        load(target, guest, 8);
    }

    /** Loads one of the guest's registers, or its lower half, zero-extended. */
    void load(int target, int guest, int size) {
        int h = HOST[guest];
        if (h < 0) {
            a.frame(LOAD, size, target, 8 * guest);
        } else {
            a.registers(LOAD, size, target, h);
        }
    }

    /** Stores one of the guest's registers, all 64 bits. */
    void store(int guest, int source) {
        int h = HOST[guest];
        if (h < 0) {
            a.frame(STORE, 8, source, 8 * guest);
        } else {
            a.registers(LOAD, 8, h, source);
        }
    }

    /** Loads the RIP at a distance from the region's page; leaves flags alone. */
    void loadRip(int target, int distance) {
        a.frame(LOAD, 8, target, Frame.BASE);
        if (distance != 0) {
            a.memory(Assembler.LEA, word, target, target, distance);
        }
    }

    /** The guest's stack pointer moves. */
    void moveStack(int bytes) {
        a.memory(Assembler.LEA, word, R11, R11, bytes);
    }

    // ---- exits

    /** Where to go if the interpreter must run the instruction after all. */
    int slow() {
        if (slow == Assembler.NONE) {
            slow = exit(EXECUTE | number);
        }
        return slow;
    }

    /** A way out of machine code, behind the rest of it. */
    int exit(int word) {
        return exit(word, Assembler.NONE);
    }

    private int exit(int word, int back) {
        if (exitCount + 3 > exits.length) {
            exits = Arrays.copyOf(exits, 2 * exitCount);
        }
        int label = a.label();
        exits[exitCount++] = label;
        exits[exitCount++] = word;
        exits[exitCount++] = back;
        return label;
    }

    /** A search for the code at the RIP in rax; back to {@code again} if it was found. */
    int search(int again, int miss) {
        return search(word == 8 ? routines.search : routines.search32, again, miss);
    }

    /** Like {@link #search(int, int)}, for the table of returns. */
    int searchReturn(int again, int miss) {
        return search(routines.searchReturn, again, miss);
    }

    private int search(int routine, int again, int miss) {
        if (searchCount + 4 > searches.length) {
            searches = Arrays.copyOf(searches, 2 * searchCount);
        }
        int label = a.label();
        searches[searchCount++] = label;
        searches[searchCount++] = again;
        searches[searchCount++] = miss;
        searches[searchCount++] = routine;
        return label;
    }

    /** Leaves here. */
    void leave(int word) {
        a.toRoutine(0xE8, routines.leave - position);
        a.int32(region);
        a.int32(word);
    }

    /** Reads the TSC into the guest's edx and eax; changes flags. */
    void readTime() {
        a.toRoutine(0xE8, routines.time - position);
    }

    /** Calls the routine of a SHA instruction. */
    void callSha(Insn i) {
        a.toRoutine(0xE8, routines.sha.position(i) - position);
    }

    /** The position of {@link Routines#link}, counted from the region's start. */
    int linkRoutine() {
        return routines.link - position;
    }

    void writeExits() {
        for (int k = 0; k < searchCount; k += 4) {
            a.bind(searches[k]);
            a.toRoutine(0xE8, searches[k + 3] - position);
            a.jumpIf(EQUAL, searches[k + 1]);
            a.jump(searches[k + 2]);
        }
        for (int k = 0; k < exitCount; k += 3) {
            a.bind(exits[k]);
            leave(exits[k + 1]);
            if (exits[k + 2] != Assembler.NONE) {
                a.jump(exits[k + 2]);
            }
        }
    }

    static int kind(int word) {
        return word & KIND;
    }

    static int number(int word) {
        return word & ~KIND;
    }

    // ---- vector registers

    /** Makes sure that the vector registers are the guest's. */
    void useVectors(int needed) {
        if ((vectors & needed) == needed) {
            return;
        }
        clobber();
        int back = a.label();
        a.bind(back);
        for (int bit = 1; bit <= needed; bit <<= 1) {
            if ((needed & bit & ~vectors) != 0) {
                a.frame(0xF6, 1, 0, Frame.VECTORS); // test byte [rsp + VECTORS], bit
                a.int8(bit);
                a.jumpIf(EQUAL, exit(VECTORS | number, back));
            }
        }
        vectors |= needed;
    }

    // ---- memory

    /**
     * Turns the linear address in rax into one of the host, or goes to {@link #slow}; changes rcx
     * and flags.
     *
     * @param alignment the address must be a multiple of it, or the interpreter raises the fault
     */
    void translate(int size, boolean write, int alignment) {
        int tlb = lookUp(size, write, alignment, slow());
        a.memory(ADD, 8, RAX, Assembler.RSP, RCX, 0, tlb);
        a.memory(ADD, 8, RAX, Assembler.RSP, RCX, 0, tlb + 8);
    }

    /**
     * Like {@link #translate}, but computes only the offset to add to the linear address, in rcx,
     * which is available before the page check completes. The address in rax is lost.
     */
    void distance(int size, boolean write, int alignment) {
        int tlb = lookUp(size, write, alignment, slow());
        a.memory(LOAD, 8, RCX, Assembler.RSP, RCX, 0, tlb + 8);
    }

    /** Like {@link #distance}, but jumps to the given label if the lookup fails. */
    void distanceOr(int otherwise, int size, boolean write) {
        int tlb = lookUp(size, write, 1, otherwise);
        a.memory(LOAD, 8, RCX, Assembler.RSP, RCX, 0, tlb + 8);
    }

    /**
     * Finds the place of the linear address in rax in a TLB, in rcx, and takes its page from rax.
     *
     * @return the TLB's offset in the frame
     */
    private int lookUp(int size, boolean write, int alignment, int otherwise) {
        int tlb = write ? Frame.WRITE_TLB : Frame.READ_TLB;
        if (alignment > 1) {
            a.int8(0xA8); // test al, alignment - 1
            a.int8(alignment - 1);
            a.jumpIf(Assembler.NOT_EQUAL, otherwise);
        }
        a.registers(LOAD, 4, RCX, RAX);
        a.registers(0xC1, 4, 5, RCX); // shr ecx, 8
        a.int8(8);
        a.immediate(4, 4, RCX, 0xFFF0);
        int again = a.label();
        a.bind(again);
        a.memory(Assembler.SUB, 8, RAX, Assembler.RSP, RCX, 0, tlb);
        a.int8(0x48); // cmp rax, 4096 - size
        a.int8(0x3D);
        a.int32(4096 - size);
        int refill = write ? routines.refillWrite : routines.refillRead;
        a.jumpIf(Assembler.ABOVE, search(refill, again, otherwise));
        return tlb;
    }

    /** Finds what is at an offset from the top of the guest's stack, for {@link #onStack}. */
    void stack(int offset, boolean write) {
        stackOffset = offset;
        stackAddress(offset);
        distance(word, write, 1);
        if (word == 4) {
            stackAddress(offset);
            a.registers(ADD, 8, RAX, RCX);
        }
    }

    private void stackAddress(int offset) {
        if (offset == 0) {
            a.registers(LOAD, word, RAX, R11);
        } else {
            a.memory(Assembler.LEA, word, RAX, R11, offset);
        }
    }

    /** Writes an instruction with a register and what {@link #stack} has found. */
    void onStack(int opcode, int register) {
        if (word == 4) {
            a.memory(opcode, word, register, RAX, 0);
        } else {
            a.memory(opcode, word, register, R11, RCX, 0, stackOffset);
        }
    }

    /** A register that is free between these two. */
    int spare() {
        return word == 4 ? RCX : RAX;
    }
}
