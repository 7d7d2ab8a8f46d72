package io.queztl.emulator.nativemode;

import io.queztl.emulator.mmu.RawMemory;
import io.queztl.linux.ChildProcesses;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.VarHandle;

/**
 * One sandboxed process, whose address space holds pages of one address space of the guest. Changes
 * to its mappings are collected as orders, which the mapper carries out in one go.
 */
final class SandboxProcess {
    /** Reading the process's clock would slow shorter stretches. */
    private static final long SHORT_NANOS = 100_000;

    /** Some 100 µs at least, which outlasts most system calls of the guest. */
    private static final int POLLS = 20_000;

    private static final VarHandle INT = ValueLayout.JAVA_INT.varHandle();
    private static final RawMemory HOST = RawMemory.HOST;

    private final Sandbox sandbox;
    private final Sandbox.Task mapper;
    private final Sandbox.Task executor;

    /** Its part of the control file, and where that begins. */
    private final MemorySegment slot;

    private final long slotOffset;

    /** Its registers, on their way in and out. */
    final UserRegisters registers;

    final TimeReads time;
    final ClockCalls clock;

    /** Where the list of orders begins, and where the next order goes. */
    private final long orders;

    private long next;

    /**
     * The process's CPU time before the present stretch; estimated since its clock was last read.
     */
    private long countedNanos;

    private long rounds;
    private boolean overflowed;

    private long ordersDone;

    /** Whether the executor may be running although its stretch has ended. */
    private boolean polls;

    /** Takes over a process whose executor has made its first report. */
    SandboxProcess(
            Sandbox sandbox,
            Sandbox.Task mapper,
            Sandbox.Task executor,
            MemorySegment slot,
            long slotOffset) {
        this.slotOffset = slotOffset;
        this.sandbox = sandbox;
        this.mapper = mapper;
        this.executor = executor;
        this.slot = slot;
        orders = slot.address() + StubLayout.ORDERS;
        next = orders;
        registers = new UserRegisters(slot.asSlice(0, StubLayout.SLOT_BYTES), executor.report);
        if (registers.signal() != HostAbi.SIGILL) {
            // The executor may lack its filter, and the frame may be a second one.
            throw new SandboxException("a signal has interrupted the start of a process", null);
        }
        time = new TimeReads(slot);
        time.clear();
        clock = new ClockCalls(slot, sandbox.stub.clock);
        eraseFrames();
    }

    /** Erases the registers that earlier guest code has left where later code could read them. */
    void eraseFrames() {
        block();
        slot.asSlice(StubLayout.STACK, StubLayout.SLOT_BYTES - StubLayout.STACK).fill((byte) 0);
    }

    /** Orders a page of guest RAM to be mapped, in place of what is there. */
    void map(long address, long ramOffset, int rights) {
        order(HostAbi.MMAP, address, StubLayout.PAGE, rights, ramOffset);
    }

    /**
     * Orders a copy of a page to be mapped. It is for execution only, which hosts with protection
     * keys enforce.
     *
     * @param number below {@link StubLayout#COPIES}; replaces the earlier copy with that number
     */
    void mapCopy(long address, int number, byte[] content) {
        int offset = StubLayout.SLOT_BYTES + number * StubLayout.PAGE;
        slot.asSlice(offset).copyFrom(MemorySegment.ofArray(content));
        int rightsAndFile = HostAbi.EXECUTE | StubLayout.CONTROL_FILE << Short.SIZE;
        order(HostAbi.MMAP, address, StubLayout.PAGE, rightsAndFile, slotOffset + offset);
    }

    /** Orders other rights for a mapped page. */
    void protect(long address, int rights) {
        order(HostAbi.MPROTECT, address, StubLayout.PAGE, rights, 0);
    }

    /** Orders a range to be unmapped. */
    void unmap(long address, long bytes) {
        order(HostAbi.MUNMAP, address, bytes, 0, 0);
    }

    /** Replaces all orders by those that unmap every page of the guest. */
    void unmapAll() {
        next = orders;
        overflowed = false;
        long behindStub = StubLayout.SLOT + StubLayout.SLOT_BYTES;
        unmap(0, StubLayout.BASE);
        unmap(behindStub, StubLayout.END - behindStub);
    }

    private void order(int number, long address, long bytes, int rights, long offset) {
        long last = next - StubLayout.ORDER_BYTES;
        if (next != orders
                && HOST.getInt(last + StubLayout.NUMBER) == number
                && HOST.getInt(last + StubLayout.RIGHTS) == rights) {
            long length = HOST.getLong(last + StubLayout.LENGTH);
            if (HOST.getLong(last + StubLayout.ADDRESS) + length == address
                    && (number != HostAbi.MMAP
                            || HOST.getLong(last + StubLayout.OFFSET) + length == offset)) {
                HOST.putLong(last + StubLayout.LENGTH, length + bytes);
                return;
            }
        }
        if (next == orders + (long) StubLayout.MAX_ORDERS * StubLayout.ORDER_BYTES) {
            boolean _ = carryOutOrders();
        }
        HOST.putInt(next + StubLayout.NUMBER, number);
        HOST.putInt(next + StubLayout.RIGHTS, rights);
        HOST.putLong(next + StubLayout.ADDRESS, address);
        HOST.putLong(next + StubLayout.LENGTH, bytes);
        HOST.putLong(next + StubLayout.OFFSET, offset);
        next += StubLayout.ORDER_BYTES;
    }

    boolean hasOrders() {
        return next != orders;
    }

    /**
     * Has the mapper carry out the orders.
     *
     * @return false if the host has refused one since the last {@link #unmapAll}, usually because
     *     of {@code vm.max_map_count}; what is mapped is unknown then
     */
    boolean carryOutOrders() {
        if (hasOrders()) {
            HOST.putInt(next + StubLayout.NUMBER, 0);
            ordersDone += (next - orders) / StubLayout.ORDER_BYTES;
            next = orders;
            long start = System.nanoTime();
            overflowed |= sandbox.request(mapper, ++rounds) != 0;
            countedNanos += Math.min(System.nanoTime() - start, SHORT_NANOS);
        }
        return !overflowed;
    }

    /** Returns how many orders were carried out since the last call. */
    long takeOrdersDone() {
        long done = ordersDone;
        ordersDone = 0;
        return done;
    }

    /** Starts guest code with the {@link #registers}, unless it has been kicked already. */
    void start() {
        block();
        sandbox.start(executor);
    }

    /**
     * Starts guest code on another CPU. A kick may be lost until {@link #stopPolling}.
     *
     * @return whether the executor was polling, so that it need not wake up
     */
    boolean startPolled() {
        if (polls
                && sandbox.mayStillPoll(executor)
                && INT.compareAndSet(
                        slot, (long) StubLayout.TURN, StubLayout.STOPPED, StubLayout.RUNS)) {
            return true;
        }
        block();
        polls = true;
        INT.setVolatile(slot, (long) StubLayout.TURN, StubLayout.RUNS);
        INT.setVolatile(slot, (long) StubLayout.POLLS, POLLS);
        sandbox.startBeside(executor);
        return false;
    }

    /** Whether the executor claims to have stopped, and polls; guest code can forge that. */
    boolean hasPosted() {
        long address = slot.address();
        int turn = HOST.getInt(address + StubLayout.TURN);
        VarHandle.acquireFence();
        if (turn != StubLayout.STOPPED) {
            return false;
        }
        for (int n = 0; n < 3; n++) {
            executor.report[n] = HOST.getLong(address + StubLayout.POSTED + 8L * n);
        }
        return true;
    }

    /** Has the executor block once it has stopped; {@link #await} must follow. */
    void stopPolling() {
        polls = false;
        INT.setVolatile(slot, (long) StubLayout.POLLS, 0);
    }

    /** Waits until guest code has stopped. */
    void await() {
        sandbox.finish(executor);
    }

    /** Returns when the host's kernel attests that no guest code runs: it is blocked, or killed. */
    void block() {
        if (polls) {
            stopPolling();
            try {
                await();
            } catch (SandboxException e) {
                sandbox.kill(); // The next start fails.
            }
        }
    }

    /**
     * Returns how much of a stretch the process has had a CPU for. On a busy host a short stretch
     * would otherwise look long.
     *
     * @param nanos how long the stretch took
     */
    long cpuNanos(long nanos) {
        if (nanos < SHORT_NANOS) {
            countedNanos += nanos;
            return nanos;
        }
        long total = ChildProcesses.cpuNanos(mapper.thread);
        long used = Math.clamp(total - countedNanos, 0, nanos);
        countedNanos = total;
        return used;
    }

    /** Stops guest code; any thread may call. */
    void kick() {
        executor.kick();
    }
}
