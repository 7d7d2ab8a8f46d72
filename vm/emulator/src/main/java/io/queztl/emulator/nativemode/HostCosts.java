package io.queztl.emulator.nativemode;

import io.queztl.linux.LinuxException;
import io.queztl.linux.Memfd;
import io.queztl.linux.Mmap;
import java.util.Arrays;

/**
 * What native mode costs on this host, as measured in a sandboxed process.
 *
 * @param exitNanos starting guest code, and getting it back after a system call
 * @param orderNanos mapping or unmapping one page, without waking the mapper
 */
public record HostCosts(long exitNanos, long orderNanos) {
    private static final int ROUNDS = 9;
    private static final int ORDERS = 8;
    private static final int FLAGS = 0x202;

    /** Beside the stub, where no page of a guest is mapped. */
    private static final long SCRATCH = StubLayout.BASE - StubLayout.PAGE;

    /** What is assumed until they have been measured. */
    static final HostCosts TYPICAL = new HostCosts(4000, 2000);

    /**
     * Runs the self-test in a sandbox of its own.
     *
     * @throws UnsupportedOperationException if the host does not allow native mode; the message
     *     says why
     */
    public static void checkHost() {
        if (!Mmap.available() || !System.getProperty("os.arch", "").equals("amd64")) {
            throw new UnsupportedOperationException("the host is not Linux on x86-64");
        }
        try (Memfd ram = Memfd.create("queztl-ram", StubLayout.PAGE);
                Sandbox sandbox = new Sandbox(ram.descriptor())) {
            boolean _ = selfTest(sandbox.stub, sandbox.fork());
        } catch (SandboxException | LinuxException e) {
            throw new UnsupportedOperationException(e.getMessage(), e);
        }
    }

    /**
     * Checks that the host traps what native mode needs, in a process that has not run guest code.
     *
     * @return whether RDTSC raises a signal; some hypervisors ignore the request for that
     * @throws SandboxException if the host does not behave as native mode needs
     */
    static boolean selfTest(Stub stub, SandboxProcess process) {
        if (run(process, stub.callProbe) != HostAbi.SIGSYS) {
            throw new SandboxException("the host does not trap system calls", null);
        }
        if (!mapAndUnmap(process)) {
            throw new SandboxException("the host does not allow executable shared memory", null);
        }
        return run(process, stub.timeProbe) == HostAbi.SIGSEGV;
    }

    /** Measures them in any process, whose guest code starts anew afterwards. */
    static HostCosts measure(Stub stub, SandboxProcess process) {
        long[] exits = new long[ROUNDS];
        long[] orders = new long[ROUNDS];
        for (int round = 0; round < ROUNDS; round++) {
            long start = System.nanoTime();
            int _ = run(process, stub.callProbe);
            long between = System.nanoTime();
            boolean _ = mapAndUnmap(process);
            exits[round] = between - start;
            orders[round] = (System.nanoTime() - between) / ORDERS;
        }
        process.takeOrdersDone();
        return new HostCosts(lowerQuartile(exits), lowerQuartile(orders));
    }

    /** Other work on the host only ever adds time. */
    private static long lowerQuartile(long[] samples) {
        Arrays.sort(samples);
        return samples[samples.length / 4];
    }

    private static boolean mapAndUnmap(SandboxProcess process) {
        for (int n = 0; n < ORDERS; n += 2) {
            process.map(SCRATCH, 0, HostAbi.READ | HostAbi.WRITE | HostAbi.EXECUTE);
            process.unmap(SCRATCH, StubLayout.PAGE);
        }
        return process.carryOutOrders();
    }

    private static int run(SandboxProcess process, long address) {
        int signal;
        int attempts = 0;
        do {
            process.registers.startAt(address, FLAGS);
            process.start();
            process.await();
            signal = process.registers.signal();
        } while ((signal == 0 || Stub.interrupts(signal)) && ++attempts < ROUNDS);
        return signal;
    }
}
