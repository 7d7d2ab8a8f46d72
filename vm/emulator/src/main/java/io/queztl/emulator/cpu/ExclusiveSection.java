package io.queztl.emulator.cpu;

import io.queztl.emulator.mmu.RemotePages;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Lets one vCPU run while all others of the VM are paused: for locked accesses that no host
 * instruction can perform, and for marking pages as code. A vCPU runs guest code between {@link
 * #enter} and {@link #leave}, and calls {@link #pause} when it sees {@link
 * Cpu#ATTENTION_EXCLUSIVE}. It pauses between two instructions, or where its instruction begins or
 * ends a section of its own.
 *
 * <p>One word counts the running vCPUs and says whether any may start to run; entering or leaving
 * guest code is one atomic operation on it. Sections queue at a lock, and the other vCPUs are not
 * released while one is queued, so many concurrent sections stop the VM only once. No section can
 * starve a vCPU, because its own vCPU cannot run its next instruction until the queue is empty.
 *
 * <p>In a distributed VM this concerns the vCPUs of one node. A vCPU that does not run guest code
 * is also suspended for the other nodes, so that they can take its pages.
 */
public final class ExclusiveSection {
    /** Bit of {@link #state}: no vCPU may start to run. Below are the running vCPUs. */
    private static final int CLOSED = 1 << 30;

    /** Looks at {@link #state} before the thread parks: most sections are shorter. */
    private static final int SPINS = 64;

    private static final VarHandle STATE;
    private static final VarHandle WAITING = MethodHandles.arrayElementVarHandle(Thread[].class);

    static {
        try {
            STATE =
                    MethodHandles.lookup()
                            .findVarHandle(ExclusiveSection.class, "state", int.class);
        } catch (ReflectiveOperationException e) {
            throw new ExceptionInInitializerError(e);
        }
    }

    /** Held from {@link #begin} to {@link #end}. */
    private final ReentrantLock turn = new ReentrantLock();

    private final List<Cpu> cpus = new ArrayList<>();

    /** The index of the first vCPU. */
    private int first;

    /** By vCPU: the thread that waits to run guest code. */
    private @Nullable Thread[] waiting = new Thread[0];

    private volatile int state;

    /** The vCPU that is alone or about to be, and its thread. */
    private volatile @Nullable Cpu owner;

    private volatile @Nullable Thread ownerThread;
    private int depth;

    /** Adds a vCPU of the VM, before any runs; in order of their index. */
    public void register(Cpu cpu) {
        if (cpus.isEmpty()) {
            first = cpu.index;
        }
        if (cpu.index != first + cpus.size()) {
            throw new IllegalArgumentException("vCPU " + cpu.index + " comes out of order");
        }
        cpus.add(cpu);
        waiting = new Thread[cpus.size()];
    }

    /** The vCPU of that index, or null. */
    public @Nullable Cpu cpu(int index) {
        return index >= first && index < first + cpus.size() ? cpus.get(index - first) : null;
    }

    /** Applies an action to every vCPU; they must all be paused. */
    public void forEach(Consumer<Cpu> action) {
        cpus.forEach(action);
    }

    /** The vCPU is about to run guest code; waits while another is alone. */
    public void enter(Cpu cpu) {
        if (cpus.size() > 1 && !tryEnter()) {
            releasePages(cpu);
            await(cpu);
        }
        resumePages(cpu);
    }

    private static void settle(Cpu cpu) {
        if (cpu.nativeCpu != null) {
            cpu.nativeCpu.settle();
        }
    }

    private static void releasePages(Cpu cpu) {
        RemotePages remote = cpu.remote;
        if (remote != null) {
            remote.suspend();
        }
    }

    private static void resumePages(Cpu cpu) {
        RemotePages remote = cpu.remote;
        if (remote != null) {
            remote.resume();
        }
    }

    /** As {@link #leave}, but a vCPU that is in a section of its own stays in it. */
    void suspend(Cpu cpu) {
        if (owner == cpu) {
            releasePages(cpu);
        } else {
            leave(cpu);
        }
    }

    /** Ends {@link #suspend}. */
    void resume(Cpu cpu) {
        if (owner == cpu) {
            resumePages(cpu);
        } else {
            enter(cpu);
        }
    }

    private boolean tryEnter() {
        while (true) {
            int s = state;
            if ((s & CLOSED) != 0) {
                return false;
            }
            if (STATE.compareAndSet(this, s, s + 1)) {
                return true;
            }
        }
    }

    private void await(Cpu cpu) {
        // First the name, then the look: end() opens first and then looks for names.
        WAITING.setVolatile(waiting, cpu.index - first, Thread.currentThread());
        for (int n = 0; !tryEnter(); n++) {
            if (n < SPINS) {
                Thread.onSpinWait();
            } else {
                LockSupport.park(this);
            }
        }
        WAITING.setVolatile(waiting, cpu.index - first, (Thread) null);
    }

    /** The vCPU stopped running guest code. */
    public void leave(Cpu cpu) {
        settle(cpu);
        releasePages(cpu);
        if (cpus.size() < 2) {
            return;
        }
        int before = (int) STATE.getAndAdd(this, -1);
        if (before == CLOSED + 1) {
            LockSupport.unpark(ownerThread);
        }
    }

    /** At an instruction boundary: lets a waiting vCPU have its turn. */
    public void pause(Cpu cpu) {
        cpu.unattend(Cpu.ATTENTION_EXCLUSIVE);
        leave(cpu);
        enter(cpu);
    }

    /** Called from running guest code; returns once every other vCPU is paused. Calls may nest. */
    public void begin(Cpu cpu) {
        settle(cpu);
        if (cpus.size() < 2) {
            return;
        }
        if (owner == cpu) {
            depth++;
            return;
        }
        leave(cpu);
        turn.lock();
        owner = cpu;
        ownerThread = Thread.currentThread();
        depth = 1;
        int s = (int) STATE.getAndBitwiseOr(this, CLOSED);
        if ((s & ~CLOSED) != 0) {
            stopOthers(cpu);
        }
        resumePages(cpu);
    }

    private void stopOthers(Cpu cpu) {
        for (Cpu other : cpus) {
            if (other != cpu) {
                other.attend(Cpu.ATTENTION_EXCLUSIVE);
            }
        }
        for (int n = 0; state != CLOSED; n++) {
            if (n < SPINS) {
                Thread.onSpinWait();
            } else {
                LockSupport.park(this);
            }
        }
    }

    /** Ends {@link #begin}. */
    public void end(Cpu cpu) {
        if (cpus.size() < 2 || --depth > 0) {
            return;
        }
        releasePages(cpu);
        owner = null;
        ownerThread = null;
        boolean last = !turn.hasQueuedThreads();
        if (last) {
            int ignored = (int) STATE.getAndBitwiseAnd(this, ~CLOSED);
        }
        turn.unlock();
        if (last) {
            for (int k = 0; k < waiting.length; k++) {
                Thread thread = (Thread) WAITING.getVolatile(waiting, k);
                if (thread != null) {
                    LockSupport.unpark(thread);
                }
            }
        }
        enter(cpu);
    }
}
