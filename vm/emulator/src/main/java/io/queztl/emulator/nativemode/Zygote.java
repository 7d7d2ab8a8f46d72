package io.queztl.emulator.nativemode;

import static io.queztl.emulator.machinecode.Assembler.LEA;
import static io.queztl.emulator.machinecode.Assembler.LOAD;
import static io.queztl.emulator.machinecode.Assembler.RAX;
import static io.queztl.emulator.machinecode.Assembler.RBX;
import static io.queztl.emulator.machinecode.Assembler.RDI;
import static io.queztl.emulator.machinecode.Assembler.RDX;
import static io.queztl.emulator.machinecode.Assembler.RSI;
import static io.queztl.emulator.machinecode.Assembler.STORE;
import static io.queztl.emulator.nativemode.CallWriter.LOADED;
import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import io.queztl.emulator.machinecode.Assembler;
import io.queztl.linux.ChildProcesses;
import io.queztl.linux.FilterRules;
import io.queztl.linux.LinuxException;
import io.queztl.linux.Memfd;
import io.queztl.linux.NativeCode;
import io.queztl.linux.OwnMappings;
import io.queztl.linux.SystemCallListener;
import java.lang.foreign.MemorySegment;
import java.lang.ref.Reference;

/**
 * The process that forks the sandboxed ones. It is a fork of the JVM that jumps into the {@link
 * Stub} at once, because a VM's process may not execute programs.
 *
 * <p>A short-lived helper stands between the two. It shares the JVM's memory and descriptors, and
 * so can install the filter that all sandboxed processes inherit, and leave its listener to the
 * JVM. It also lacks the C library's {@code rseq} area, without which a direct fork would be
 * killed.
 *
 * @param process its ID; it is a child of the thread that started it
 * @param listener receives the reports of the zygote and of all that it forks
 */
record Zygote(int process, SystemCallListener listener) {
    /** Offsets in the arguments of the machine code. */
    private static final int RAM = 0, CONTROL = 8, HELPER = 16, LISTENER = 24, PROCESS = 32;

    private static final int ALL_SIGNALS = 40, OLD_SIGNALS = 48, FILTER = 56, PROGRAM = 72;

    /** CLONE_VM, CLONE_FILES and CLONE_VFORK. */
    private static final int AS_HELPER = 0x4500;

    private static final int HYPERVISOR_LEAF = 0x4000_0000;
    private static final int EBUSY = 16;
    private static final int MADVISE = 28, DONT_FORK = 10, DO_FORK = 11;
    private static final long ALL_ADDRESSES = (1L << 47) - StubLayout.PAGE;

    private static final int CLONE_PARENT = 0x8000, PR_SET_NO_NEW_PRIVS = 38, NEW_LISTENER = 8;

    /**
     * Starts it as a child of the calling thread, which must have no other children.
     *
     * @param control holds the stub
     * @throws LinuxException if the host forbids a step
     */
    static synchronized Zygote start(int ram, Memfd control) {
        if (isEmulatedByQemu()) {
            // Nothing would be gained, and in QEMU 7.2 the stub's IRETQ makes the kernel oops.
            throw new IllegalStateException("QEMU emulates this host's CPU");
        }
        byte[] program =
                new FilterRules()
                        .when(
                                FilterRules.NOTIFY,
                                new FilterRules.Is(FilterRules.NUMBER, HostAbi.REPORT))
                        .otherwise(FilterRules.ALLOW);
        NativeCode code = new NativeCode(2 * StubLayout.PAGE);
        Assembler a = new Assembler();
        write(a, code.code());
        MemorySegment.copy(a.finish(), 0, code.code(), JAVA_BYTE, 0, a.length());
        try {
            MemorySegment arguments = code.code().asSlice(StubLayout.PAGE);
            arguments.set(JAVA_LONG, RAM, ram);
            arguments.set(JAVA_LONG, CONTROL, control.descriptor());
            arguments.set(JAVA_LONG, ALL_SIGNALS, -1);
            // What a helper leaves behind that an inherited filter has killed.
            arguments.set(JAVA_LONG, LISTENER, -1);
            arguments.set(JAVA_LONG, PROCESS, -1);
            arguments.set(JAVA_LONG, FILTER, program.length / FilterRules.INSTRUCTION_BYTES);
            arguments.set(JAVA_LONG, FILTER + Long.BYTES, arguments.address() + PROGRAM);
            MemorySegment.copy(program, 0, arguments, JAVA_BYTE, PROGRAM, program.length);
            code.call(arguments);
            ChildProcesses.reap(result(arguments, HELPER, "clone"));
            if ((int) arguments.get(JAVA_LONG, LISTENER) == -EBUSY) {
                throw new IllegalStateException(
                        "another program holds this process's one seccomp listener; on WSL2, turn mirrored networking off");
            }
            SystemCallListener listener =
                    new SystemCallListener(result(arguments, LISTENER, "seccomp"));
            try {
                return new Zygote(result(arguments, PROCESS, "clone"), listener);
            } catch (LinuxException e) {
                listener.close();
                throw e;
            }
        } finally {
            Reference.reachabilityFence(code);
        }
    }

    /** Looks for the signature "TCGTCGTCGTCG" in CPUID's leaf for hypervisors. */
    private static boolean isEmulatedByQemu() {
        Assembler a = new Assembler();
        a.int8(0x53); // push rbx
        a.memory(LOAD, 4, RAX, RDI, 0);
        a.int16(0xA20F); // cpuid
        a.memory(STORE, 4, RBX, RDI, 0);
        a.int16(0xC35B); // pop rbx; ret
        NativeCode code = new NativeCode(2 * StubLayout.PAGE);
        MemorySegment.copy(a.finish(), 0, code.code(), JAVA_BYTE, 0, a.length());
        MemorySegment word = code.code().asSlice(StubLayout.PAGE);
        word.set(JAVA_LONG, 0, HYPERVISOR_LEAF);
        code.call(word);
        return word.getString(0).equals("TCGT");
    }

    private static int result(MemorySegment arguments, int offset, String call) {
        int result = (int) arguments.get(JAVA_LONG, offset);
        if (result < 0) {
            throw new LinuxException(call, -result);
        }
        return result;
    }

    /** Linux cannot undo {@link #DONT_FORK} for the vDSO, which a later fork needs. */
    private static void advise(CallWriter calls, OwnMappings.Range except, int advice) {
        calls.call(MADVISE, 0, except.start(), advice);
        calls.call(MADVISE, except.end(), ALL_ADDRESSES - except.end(), advice);
    }

    /** Writes a C function of the arguments' address. The helper must not touch its stack. */
    private static void write(Assembler a, MemorySegment own) {
        OwnMappings.Range vdso = OwnMappings.vdso();
        CallWriter calls = new CallWriter(a);
        int helper = a.label();
        int zygote = a.label();
        int exit = a.label();
        a.int8(0x53); // push rbx
        calls.copy(RBX, RDI);
        // The JVM's handlers must not run in either process.
        a.memory(LEA, 8, RSI, RBX, ALL_SIGNALS);
        a.memory(LEA, 8, RDX, RBX, OLD_SIGNALS);
        calls.call(HostAbi.SIGPROCMASK, HostAbi.SIG_SETMASK, LOADED, LOADED, Long.BYTES);
        // The zygote needs only this code. Copying the JVM's page tables would take 50 ms, and
        // write-protect its heap. The call reports the holes in the range, but covers all of it.
        advise(calls, vdso, DONT_FORK);
        calls.call(MADVISE, own.address(), own.byteSize(), DO_FORK);
        calls.call(HostAbi.CLONE, AS_HELPER, 0, 0, 0, 0);
        calls.ifZero(RAX, helper);
        a.memory(STORE, 8, RAX, RBX, HELPER);
        advise(calls, vdso, DO_FORK);
        a.memory(LEA, 8, RSI, RBX, OLD_SIGNALS);
        calls.call(HostAbi.SIGPROCMASK, HostAbi.SIG_SETMASK, LOADED, 0, Long.BYTES);
        a.int16(0xC35B); // pop rbx; ret

        a.bind(helper);
        calls.call(HostAbi.PRCTL, PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
        a.memory(LEA, 8, RDX, RBX, FILTER);
        calls.call(HostAbi.SECCOMP, HostAbi.SET_MODE_FILTER, NEW_LISTENER, LOADED);
        a.memory(STORE, 8, RAX, RBX, LISTENER);
        calls.ifFailed(exit);
        calls.call(HostAbi.CLONE, CLONE_PARENT, 0, 0, 0, 0);
        calls.ifZero(RAX, zygote);
        a.memory(STORE, 8, RAX, RBX, PROCESS);
        a.bind(exit);
        calls.call(HostAbi.EXIT, 0);

        a.bind(zygote);
        a.memory(LOAD, 8, Stub.RAM_REGISTER, RBX, RAM);
        a.memory(LOAD, 8, Stub.CONTROL_REGISTER, RBX, CONTROL);
        calls.copy(CallWriter.ARGUMENTS[4], Stub.CONTROL_REGISTER);
        calls.call(
                HostAbi.MMAP,
                StubLayout.BASE,
                StubLayout.PAGE,
                HostAbi.READ | HostAbi.EXECUTE,
                HostAbi.SHARED,
                LOADED,
                0);
        calls.ifFailed(exit);
        a.registers(0xFF, 4, 4, RAX); // jmp rax
    }
}
