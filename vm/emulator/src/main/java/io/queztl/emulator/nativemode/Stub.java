package io.queztl.emulator.nativemode;

import static io.queztl.emulator.machinecode.Assembler.LOAD;
import static io.queztl.emulator.machinecode.Assembler.MAP_0F;
import static io.queztl.emulator.machinecode.Assembler.RAX;
import static io.queztl.emulator.machinecode.Assembler.RBP;
import static io.queztl.emulator.machinecode.Assembler.RBX;
import static io.queztl.emulator.machinecode.Assembler.RCX;
import static io.queztl.emulator.machinecode.Assembler.RDI;
import static io.queztl.emulator.machinecode.Assembler.RDX;
import static io.queztl.emulator.machinecode.Assembler.RSI;
import static io.queztl.emulator.machinecode.Assembler.RSP;
import static io.queztl.emulator.nativemode.CallWriter.LOADED;
import static io.queztl.emulator.nativemode.StubLayout.BASE;
import static io.queztl.emulator.nativemode.StubLayout.PAGE;
import static io.queztl.emulator.nativemode.StubLayout.SLOT;

import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.machinecode.Assembler;
import io.queztl.linux.FilterRules;
import io.queztl.linux.FilterRules.Is;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.stream.Stream;

/**
 * The one page of code that sandboxed processes have. It has a loop for each of three roles:
 *
 * <ul>
 *   <li>The <em>zygote</em> has unmapped the JVM that it was forked from, and forks the others.
 *   <li>The <em>mapper</em>, the first thread of each other process, maps and unmaps guest RAM.
 *   <li>The <em>executor</em>, the second thread, runs guest code until a signal arrives.
 * </ul>
 *
 * <p>Each loop reports by {@link HostAbi#REPORT}, which blocks until the vCPU replies; the executor
 * may poll first. Only the executor touches writable memory. Its filter allows no call but the
 * report, the exit and reading the clock, each at fixed addresses, so guest code gains nothing by
 * jumping here. It cannot block or redirect signals either: the handler is left by IRETQ, and not
 * by {@code sigreturn}.
 */
final class Stub {
    /** The signal that ends a stretch of guest code. */
    static final int KICK = HostAbi.SIGUSR1;

    /**
     * The CPU time after which the host's kernel ends a stretch by SIGPROF. Guest code thus stops
     * without a kick too, as when the VM's process is stopped.
     */
    private static final long SLICE_MICROS = 20_000;

    /** The signals that the executor takes. */
    private static final int[] SIGNALS = {
        HostAbi.SIGILL,
        HostAbi.SIGTRAP,
        HostAbi.SIGBUS,
        HostAbi.SIGFPE,
        HostAbi.SIGSEGV,
        HostAbi.SIGSYS,
        HostAbi.SIGPROF,
        KICK
    };

    /** Offsets of the constants in the page. */
    private static final int NAME = 0xB00,
            ACTION = 0xB20,
            SIGNAL_MASK = 0xB40,
            SIGNAL_STACK = 0xB50,
            TIMER = 0xB70;

    private static final int MAPPER_FILTER = 0xC00, EXECUTOR_FILTER = 0xE00;

    /** SA_SIGINFO, SA_RESTORER, SA_ONSTACK and SA_NODEFER. */
    private static final long ACTION_FLAGS = 0x4C00_0004L;

    private static final int CLONE_PARENT = 0x8000;

    /** CLONE_VM, CLONE_FS, CLONE_FILES, CLONE_SIGHAND and CLONE_THREAD. */
    private static final int NEW_THREAD = 0x1_0F00;

    private static final int PR_SET_PDEATHSIG = 1, PR_SET_DUMPABLE = 4, PR_SET_NAME = 15;
    private static final int PR_SET_TSC = 26, TSC_SIGSEGV = 2, PR_SET_SYSCALL_USER_DISPATCH = 59;

    /** Hold the descriptors of guest RAM and of the control file when the zygote starts. */
    static final int RAM_REGISTER = 12, CONTROL_REGISTER = 13;

    /** In the loops of zygote and mapper: the last result, and the last reply. */
    private static final int RESULT = 14, REPLY = 15;

    private static final int FS_GS_BASE = 0xF3 << 16 | MAP_0F | 0xAE;
    private static final int UD2 = 0x0B0F;

    /** The data segments, from the highest 16 bits of the reported selectors to the lowest. */
    static final int[] SEGMENTS = {Cpu.DS, Cpu.ES, Cpu.FS, Cpu.GS};

    private final Assembler a = new Assembler();
    private final CallWriter calls = new CallWriter(a);
    private final int exit = a.label();
    private final byte[] page;

    /** The addresses behind system calls that the executor may make. */
    private final long afterClock, afterReport, afterExit;

    /** The end of the code that starts guest code. */
    private final long afterEntry;

    /** Code for the self-test: a system call; RDTSC, followed by an undefined instruction. */
    final long callProbe, timeProbe;

    final ClockCalls.Code clock;

    /** Writes the page; the zygote starts at its first byte. */
    Stub() {
        int child = a.label();
        int executor = a.label();
        zygote(child);
        a.bind(child);
        child(executor);
        mapper();
        a.bind(executor);
        executor();
        long handler = here();
        int report = a.label();
        afterClock = BASE + TimeReads.write(a, report);
        a.bind(report);
        handler();
        int enter = a.label();
        poll(enter);
        calls.call(HostAbi.REPORT);
        afterReport = here();
        calls.ifFailed(exit);
        a.bind(enter);
        entry();
        afterEntry = here();
        a.bind(exit);
        calls.call(HostAbi.EXIT_GROUP, 1);
        afterExit = here();
        clock = ClockCalls.write(a);
        callProbe = here();
        calls.call(HostAbi.EXIT);
        timeProbe = here();
        a.int16(0x310F); // rdtsc
        a.int16(UD2);
        if (a.length() > NAME) {
            throw new IllegalStateException("the stub's code overlaps its constants");
        }
        page = Arrays.copyOf(a.finish(), PAGE);
        constants(handler);
    }

    byte[] page() {
        return page;
    }

    /** Whether a signal at this address came before the first instruction of guest code. */
    boolean isEntering(long rip) {
        return rip >= afterReport - 2 && rip < afterEntry;
    }

    /** Whether a signal comes between two instructions, and not from one. */
    static boolean interrupts(int signal) {
        return signal == KICK || signal == HostAbi.SIGPROF;
    }

    private long here() {
        return BASE + a.length();
    }

    private void checked(int number, long... arguments) {
        calls.call(number, arguments);
        calls.ifFailed(exit);
    }

    private void zygote(int child) {
        checked(HostAbi.PRCTL, PR_SET_PDEATHSIG, HostAbi.SIGKILL);
        checked(HostAbi.PRCTL, PR_SET_DUMPABLE, 0);
        // All signals stay blocked. A mapper has no stack for the SIGPROF of its process, and a
        // host
        // that shuts down sends every process SIGTERM while the guest still has to run.
        calls.call(HostAbi.PRCTL, PR_SET_NAME, BASE + NAME);
        calls.copy(RDI, RAM_REGISTER);
        checked(HostAbi.DUP2, LOADED, StubLayout.RAM_FILE);
        calls.copy(RDI, CONTROL_REGISTER);
        checked(HostAbi.DUP2, LOADED, StubLayout.CONTROL_FILE);
        checked(HostAbi.CLOSE_RANGE, StubLayout.CONTROL_FILE + 1, 0xffff_ffffL, 0);
        checked(HostAbi.MUNMAP, 0, BASE);
        checked(HostAbi.MUNMAP, SLOT, StubLayout.END - SLOT);
        for (int signal : SIGNALS) {
            checked(HostAbi.SIGACTION, signal, BASE + ACTION, 0, Long.BYTES);
        }
        calls.load(RESULT, 0);
        int loop = report();
        // The reply is the offset of the new process's slot.
        calls.call(HostAbi.CLONE, CLONE_PARENT, 0, 0, 0, 0);
        calls.ifZero(RAX, child);
        calls.copy(RESULT, RAX);
        a.jump(loop);
    }

    /**
     * Starts a loop. Each report repeats the previous reply, because a reply is lost if the process
     * is stopped at that moment.
     *
     * @return the label of the loop
     */
    private int report() {
        calls.load(REPLY, 0);
        int loop = a.label();
        a.bind(loop);
        calls.copy(RDI, REPLY);
        calls.copy(RSI, RESULT);
        checked(HostAbi.REPORT);
        calls.copy(REPLY, RAX);
        return loop;
    }

    private void child(int executor) {
        checked(HostAbi.PRCTL, PR_SET_PDEATHSIG, HostAbi.SIGKILL);
        mapSlot(0, StubLayout.STACK, HostAbi.READ);
        mapSlot(StubLayout.STACK, StubLayout.SLOT_BYTES, HostAbi.READ | HostAbi.WRITE);

        calls.call(HostAbi.CLONE, NEW_THREAD, 0, 0, 0, 0);
        calls.ifZero(RAX, executor);
        calls.copy(RESULT, RAX);
    }

    private void mapSlot(int from, int to, int rights) {
        a.memory(Assembler.LEA, 8, CallWriter.ARGUMENTS[5], REPLY, from);
        checked(
                HostAbi.MMAP,
                SLOT + from,
                to - from,
                rights,
                HostAbi.SHARED,
                StubLayout.CONTROL_FILE,
                LOADED);
    }

    /** The first report has the executor's thread ID, later ones 0; either may have an error. */
    private void mapper() {
        checked(HostAbi.SECCOMP, HostAbi.SET_MODE_FILTER, 0, BASE + MAPPER_FILTER);
        int loop = report();
        calls.load(RBX, SLOT + StubLayout.ORDERS);
        calls.load(CallWriter.ARGUMENTS[3], HostAbi.POPULATED);

        int next = a.label();
        a.bind(next);
        a.memory(LOAD, 4, RAX, RBX, StubLayout.NUMBER);
        calls.copy(RESULT, RAX);
        calls.ifZero(RAX, loop);
        a.memory(LOAD, 8, RDI, RBX, StubLayout.ADDRESS);
        a.memory(LOAD, 8, RSI, RBX, StubLayout.LENGTH);
        a.memory(Assembler.LOAD_ZERO_EXTENDED_16, 4, RDX, RBX, StubLayout.RIGHTS);
        a.memory(Assembler.LOAD_ZERO_EXTENDED_16, 4, CallWriter.ARGUMENTS[4], RBX, StubLayout.FILE);
        a.memory(LOAD, 8, CallWriter.ARGUMENTS[5], RBX, StubLayout.OFFSET);
        calls.syscall();
        calls.copy(RESULT, RAX);
        calls.ifFailed(loop);
        a.immediate(0, 8, RBX, StubLayout.ORDER_BYTES); // add
        a.jump(next);
    }

    private void executor() {
        checked(HostAbi.SIGALTSTACK, BASE + SIGNAL_STACK, 0);
        calls.call(HostAbi.PRCTL, PR_SET_TSC, TSC_SIGSEGV); // the self-test shows whether it works
        // Where this exists it traps the guest's calls sooner, and before any inherited filter
        // could end the process for one of them.
        calls.call(HostAbi.PRCTL, PR_SET_SYSCALL_USER_DISPATCH, 1, BASE, PAGE, 0);
        checked(HostAbi.SETITIMER, HostAbi.ITIMER_PROF, BASE + TIMER, 0);
        checked(HostAbi.SIGPROCMASK, HostAbi.SIG_SETMASK, BASE + SIGNAL_MASK, 0, Long.BYTES);
        checked(HostAbi.SECCOMP, HostAbi.SET_MODE_FILTER, 0, BASE + EXECUTOR_FILTER);
        calls.load(RSP, 0);
        a.int16(UD2);
    }

    /**
     * Reports what the signal frame lacks: the bases of FS and GS, the selectors, and where the
     * frame is. A signal that interrupts this gets a second frame, and starts it again. That frame
     * always lies in the lower half of the stack, so no number of signals overflows it.
     */
    private void handler() {
        calls.load(RSP, SLOT + (StubLayout.STACK + StubLayout.SLOT_BYTES) / 2);
        calls.copy(CallWriter.ARGUMENTS[3], RDX);
        a.registers(FS_GS_BASE, 8, 0, RDI); // rdfsbase
        a.registers(FS_GS_BASE, 8, 1, RSI); // rdgsbase
        for (int segment : SEGMENTS) {
            a.registers(0xC1, 8, 4, RDX); // shl rdx, 16
            a.int8(16);
            a.registers(0x8C, 2, segment, RDX); // mov dx, segment
        }
    }

    /**
     * Posts the report in memory, and jumps if the vCPU replies there in time ({@link Polling}).
     */
    private void poll(int enter) {
        int look = a.label();
        int giveUp = a.label();
        int block = a.label();
        calls.load(RBX, SLOT);
        a.memory(LOAD, 4, RCX, RBX, StubLayout.POLLS);
        calls.ifZero(RCX, block);
        for (int n = 0; n < 3; n++) {
            a.memory(Assembler.STORE, 8, CallWriter.ARGUMENTS[n], RBX, StubLayout.POSTED + 8 * n);
        }
        calls.load(RAX, StubLayout.STOPPED);
        a.memory(Assembler.STORE, 4, RAX, RBX, StubLayout.TURN);
        calls.load(RBP, StubLayout.RUNS);
        a.bind(look);
        a.int16(0x90F3); // pause
        a.memory(Assembler.CMP, 4, RBP, RBX, StubLayout.TURN);
        a.jumpIf(Assembler.EQUAL, enter);
        a.memory(0x83, 4, 7, RBX, StubLayout.POLLS); // cmp
        a.int8(0);
        a.jumpIf(Assembler.EQUAL, giveUp);
        a.immediate(5, 4, RCX, 1); // sub
        a.jumpIf(Assembler.NOT_EQUAL, look);
        a.bind(giveUp);
        calls.load(RCX, StubLayout.BLOCKS);
        a.int8(0xF0); // lock
        a.memory(MAP_0F | 0xB1, 4, RCX, RBX, StubLayout.TURN); // cmpxchg
        a.registers(Assembler.CMP, 4, RAX, RBP);
        a.jumpIf(Assembler.EQUAL, enter);
        a.bind(block);
    }

    private void entry() {
        int clean = a.label();
        calls.ifZero(RDX, clean);
        calls.load(RAX, 0);
        for (int segment : SEGMENTS) {
            a.registers(0x8E, 4, segment, RAX); // mov segment, eax
        }
        a.bind(clean);
        calls.load(RSP, SLOT + StubLayout.INPUT);
        a.frame(LOAD, 8, RAX, StubLayout.FS_BASE);
        a.registers(FS_GS_BASE, 8, 2, RAX); // wrfsbase
        a.frame(LOAD, 8, RAX, StubLayout.GS_BASE);
        a.registers(FS_GS_BASE, 8, 3, RAX); // wrgsbase
        // The kernel has reset all other state components for the handler.
        calls.load(RAX, UserRegisters.COMPONENTS);
        calls.load(RDX, 0);
        a.frame(MAP_0F | 0xAE, 8, 5, StubLayout.VECTORS); // xrstor64
        a.int8(0x9D); // popfq: IRETQ would fault on an NT flag that guest code has left
        for (int register = 0; register < 16; register++) {
            int target = register == RSP ? register + 1 : register;
            a.int8(0x40 | target >> 3);
            a.int8(0x58 | target & 7); // pop
        }
        a.int16(0xCF48); // iretq
    }

    private void constants(long handler) {
        ByteBuffer data = ByteBuffer.wrap(page).order(ByteOrder.LITTLE_ENDIAN);
        data.position(NAME).put("queztl-native\0".getBytes(StandardCharsets.US_ASCII));
        data.position(ACTION).putLong(handler).putLong(ACTION_FLAGS).putLong(handler).putLong(0);
        long blocked = -1;
        for (int signal : SIGNALS) {
            blocked &= ~(1L << signal - 1);
        }
        data.putLong(SIGNAL_MASK, blocked);
        data.position(SIGNAL_STACK)
                .putLong(SLOT + StubLayout.STACK)
                .putLong(0)
                .putLong(StubLayout.SLOT_BYTES - StubLayout.STACK);
        data.position(TIMER).putLong(0).putLong(SLICE_MICROS).putLong(0).putLong(SLICE_MICROS);
        filter(data, MAPPER_FILTER, mapperFilter());
        filter(data, EXECUTOR_FILTER, executorFilter());
    }

    /** Writes {@code struct sock_fprog}, and the instructions behind it. */
    private static void filter(ByteBuffer data, int offset, byte[] program) {
        data.position(offset)
                .putLong(program.length / FilterRules.INSTRUCTION_BYTES)
                .putLong(BASE + offset + 2 * Long.BYTES)
                .put(program);
    }

    private static byte[] mapperFilter() {
        Is wide = new Is(FilterRules.ARCHITECTURE, FilterRules.X86_64);
        FilterRules rules = new FilterRules();
        rules.when(
                FilterRules.ALLOW,
                new Is(FilterRules.NUMBER, HostAbi.MMAP),
                wide,
                new Is(FilterRules.argument(3), HostAbi.POPULATED));
        for (int number :
                new int[] {HostAbi.REPORT, HostAbi.MUNMAP, HostAbi.MPROTECT, HostAbi.EXIT_GROUP}) {
            rules.when(FilterRules.ALLOW, new Is(FilterRules.NUMBER, number), wide);
        }
        return rules.otherwise(FilterRules.KILL);
    }

    private byte[] executorFilter() {
        Is monotonic = new Is(FilterRules.argument(0), HostAbi.CLOCK_MONOTONIC);
        return new FilterRules()
                .when(FilterRules.ALLOW, callAt(HostAbi.REPORT, afterReport))
                .when(FilterRules.ALLOW, callAt(HostAbi.EXIT_GROUP, afterExit))
                .when(FilterRules.ALLOW, callAt(HostAbi.CLOCK_GETTIME, afterClock, monotonic))
                .when(
                        FilterRules.ALLOW,
                        callAt(HostAbi.CLOCK_GETTIME, clock.afterCall(), monotonic))
                .otherwise(FilterRules.TRAP);
    }

    private static Is[] callAt(int number, long after, Is... arguments) {
        Stream<Is> call =
                Stream.of(
                        new Is(FilterRules.NUMBER, number),
                        new Is(FilterRules.ARCHITECTURE, FilterRules.X86_64),
                        new Is(FilterRules.ADDRESS_LOW, (int) after),
                        new Is(FilterRules.ADDRESS_HIGH, (int) (after >>> 32)));
        return Stream.concat(call, Stream.of(arguments)).toArray(Is[]::new);
    }
}
