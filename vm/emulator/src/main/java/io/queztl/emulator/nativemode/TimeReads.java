package io.queztl.emulator.nativemode;

import static io.queztl.emulator.machinecode.Assembler.ADD;
import static io.queztl.emulator.machinecode.Assembler.CMP;
import static io.queztl.emulator.machinecode.Assembler.EQUAL;
import static io.queztl.emulator.machinecode.Assembler.LOAD;
import static io.queztl.emulator.machinecode.Assembler.NOT_EQUAL;
import static io.queztl.emulator.machinecode.Assembler.RAX;
import static io.queztl.emulator.machinecode.Assembler.RBP;
import static io.queztl.emulator.machinecode.Assembler.RBX;
import static io.queztl.emulator.machinecode.Assembler.RCX;
import static io.queztl.emulator.machinecode.Assembler.RDI;
import static io.queztl.emulator.machinecode.Assembler.RDX;
import static io.queztl.emulator.machinecode.Assembler.RSI;
import static io.queztl.emulator.machinecode.Assembler.RSP;

import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.cpu.Flags;
import io.queztl.emulator.decode.Insn;
import io.queztl.emulator.machinecode.Assembler;
import io.queztl.emulator.mmu.RawMemory;
import io.queztl.emulator.ops.TimeStamp;
import io.queztl.machine.time.Clock;
import java.lang.foreign.MemorySegment;

/**
 * Lets the stub answer RDTSC and RDTSCP by itself, in a quarter of the time of an exit: runtimes
 * and servers read the clock more often than they make system calls. The stub cannot read guest
 * code, so the vCPU tells it the addresses at which the interpreter has found these instructions.
 */
final class TimeReads {
    /** How many {@link ClockCalls} take as long as one read by a signal. */
    static final int SIGNAL_COST = 6;

    private static final int GENERAL_PROTECTION = 13;
    private static final int RDTSC_LENGTH = 2, RDTSCP_LENGTH = 3;

    /** The x87, SSE and AVX, and AVX-512 so that the next exit notices its use. */
    private static final int COMPONENTS = 0xE7;

    /** While the stub works: the signal frame's address, and that of the site's entry. */
    private static final int FRAME = RBX, SITE = RBP, INPUT = 12;

    private static final RawMemory HOST = RawMemory.HOST;

    private final long slot;
    private int sites;

    TimeReads(MemorySegment slot) {
        this.slot = slot.address();
    }

    /** Forgets all addresses. */
    void clear() {
        for (int n = 0; n < StubLayout.TIME_SITE_COUNT; n++) {
            HOST.putLong(site(n), -1);
        }
    }

    private long site(int number) {
        return slot + StubLayout.TIME_SITES + 16L * number;
    }

    /** Notes the instruction at an address if it reads the TSC; returns true for RDTSCP. */
    boolean learn(long rip, Insn i) {
        int length =
                switch (i.row.mnemonic) {
                    case "RDTSC" -> RDTSC_LENGTH;
                    case "RDTSCP" -> RDTSCP_LENGTH;
                    default -> 0;
                };
        if (length == i.end && i.mode64) {
            sites = (sites + 1) % StubLayout.TIME_SITE_COUNT;
            HOST.putLong(site(sites), rip);
            HOST.putLong(site(sites) + 8, length);
        }
        return length == RDTSCP_LENGTH;
    }

    /** Prepares a start of guest code. */
    void send(Cpu c) {
        long offset = TimeStamp.fromHostClock(c);
        if (offset == Clock.UNKNOWN) {
            clear();
        }
        HOST.putLong(slot + StubLayout.TSC_OFFSET, offset);
        HOST.putInt(slot + StubLayout.TSC_AUX, (int) c.msrs.tscAux);
        HOST.putInt(slot + StubLayout.TIME_READS, 0);
        HOST.putInt(slot + StubLayout.CLOCK_KNOWN, offset == Clock.UNKNOWN ? 0 : 1);
    }

    /** The reads since the start, weighted by their cost, unless guest code has changed that. */
    long count() {
        return HOST.getInt(slot + StubLayout.TIME_READS) & 0xffff_ffffL;
    }

    /**
     * Writes the start of the signal handler. It leaves the signal frame as it is, so that a kick
     * in between becomes an ordinary exit at the same instruction.
     *
     * @param other where it jumps for any other signal, with rdx unchanged
     * @return the position behind its system call
     */
    static int write(Assembler a, int other) {
        CallWriter calls = new CallWriter(a);
        findSite(a, calls, other);
        calls.copy(FRAME, RDX);
        a.memory(Assembler.LEA, 8, RSP, RSP, -64);
        calls.copy(RSI, RSP);
        calls.call(HostAbi.CLOCK_GETTIME, HostAbi.CLOCK_MONOTONIC);
        int afterCall = a.length();
        a.memory(0x83, 4, 0, INPUT, StubLayout.TIME_READS); // add
        a.int8(SIGNAL_COST);
        a.memory(LOAD, 8, RSI, FRAME, SignalFrame.STATE_POINTER);
        calls.load(RAX, COMPONENTS);
        calls.load(RDX, 0);
        a.memory(Assembler.MAP_0F | 0xAE, 8, 5, RSI, 0); // xrstor64
        a.frame(0x69, 8, RAX, 0); // imul rax, seconds, 1000000000
        a.int32(1_000_000_000);
        a.frame(ADD, 8, RAX, 8);
        a.memory(ADD, 8, RAX, INPUT, StubLayout.TSC_OFFSET);
        calls.copy(RDX, RAX);
        a.registers(0xC1, 8, 5, RDX); // shr rdx, 32
        a.int8(32);
        a.registers(LOAD, 4, RAX, RAX);
        a.memory(LOAD, 4, RCX, INPUT, StubLayout.TSC_AUX);
        a.memory(LOAD, 8, RSI, SITE, 8);
        a.immediate(7, 4, RSI, RDTSC_LENGTH); // cmp
        a.memory(Assembler.MAP_0F | 0x44, 8, RCX, FRAME, SignalFrame.GENERAL[RCX]); // cmove
        a.memory(ADD, 8, RSI, SITE, 0);
        resume(a);
        return afterCall;
    }

    private static void findSite(Assembler a, CallWriter calls, int other) {
        a.immediate(7, 4, RDI, HostAbi.SIGSEGV); // cmp
        a.jumpIf(NOT_EQUAL, other);
        a.memory(0x83, 4, 7, RDX, SignalFrame.VECTOR); // cmp
        a.int8(GENERAL_PROTECTION);
        a.jumpIf(NOT_EQUAL, other);
        a.memory(0x83, 2, 7, RDX, SignalFrame.CS);
        a.int8(StubLayout.USER_CODE);
        a.jumpIf(NOT_EQUAL, other);
        a.memory(0xF7, 4, 0, RDX, SignalFrame.FLAGS); // test
        a.int32(Flags.TF | Flags.NT | Flags.AC);
        a.jumpIf(NOT_EQUAL, other);
        calls.load(INPUT, StubLayout.SLOT);
        a.memory(LOAD, 8, RAX, RDX, SignalFrame.RIP);
        int found = a.label();
        for (int n = 0; n < StubLayout.TIME_SITE_COUNT; n++) {
            a.memory(Assembler.LEA, 8, SITE, INPUT, StubLayout.TIME_SITES + 16 * n);
            a.memory(CMP, 8, RAX, SITE, 0);
            a.jumpIf(EQUAL, found);
        }
        a.jump(other);
        a.bind(found);
    }

    /** Returns to the address in rsi, with the frame's registers but for rax, rcx and rdx. */
    private static void resume(Assembler a) {
        a.int16(0x6A | StubLayout.USER_STACK << 8); // push
        a.memory(0xFF, 4, 6, FRAME, SignalFrame.GENERAL[RSP]);
        a.memory(0xFF, 4, 6, FRAME, SignalFrame.FLAGS);
        a.int16(0x6A | StubLayout.USER_CODE << 8);
        a.int8(0x50 | RSI);
        for (int register = 15; register >= FRAME; register--) {
            if (register != RSP) {
                a.memory(LOAD, 8, register, FRAME, SignalFrame.GENERAL[register]);
            }
        }
        a.int16(0xCF48); // iretq
    }
}
