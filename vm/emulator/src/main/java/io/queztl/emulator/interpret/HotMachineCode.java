package io.queztl.emulator.interpret;

import io.queztl.emulator.ExecutionMode;
import io.queztl.emulator.bytecode.Part;
import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.cpu.Shared;
import io.queztl.emulator.instrumentation.InvalidationReason;
import io.queztl.emulator.instrumentation.Translation;
import io.queztl.emulator.machinecode.HostCode;
import io.queztl.emulator.machinecode.HostRegion;
import io.queztl.linux.Log;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * Has machine code of the host made of hot blocks and of those around them in their page. It takes
 * microseconds, so the vCPU that finds a hot block does it itself.
 */
final class HotMachineCode {
    private static final int PAGE = 4096;

    /**
     * Executions after which a block is hot. A boot is as quick from 8 on; with 60 the interpreter
     * has too much to do, with fewer than 8 too much code is written that runs no more.
     */
    private static final int THRESHOLD = Integer.getInteger("queztl.cpu.threshold", 24);

    /** Guest instructions in a region, about. From 60 to 300 it makes no difference. */
    private static final int MAX_SIZE = Integer.getInteger("queztl.cpu.region", 300);

    /** An idle Linux wakes more often. */
    private static final int RELEASE_SECONDS = 5;

    private final CodeCache codeCache;
    private final Shared shared;
    private final HostCode code;

    private volatile @Nullable CountDownLatch release;

    /** Never waited for: a vCPU blocked on it could not pause for another vCPU. */
    private final ReentrantLock lock = new ReentrantLock();

    // The region under construction, guarded by that lock: its blocks, the corresponding parts,
    // their offsets in the page, and their successors.
    private final List<Block> blocks = new ArrayList<>();
    private final List<Part> parts = new ArrayList<>();
    private final BitSet taken = new BitSet(PAGE);
    private final ArrayDeque<Integer> open = new ArrayDeque<>();

    HotMachineCode(CodeCache codeCache, Shared shared, HostCode code) {
        this.codeCache = codeCache;
        this.shared = shared;
        this.code = code;
        JvmCompilers.start();
    }

    /** Executions after which {@link #hot} is to be called. */
    int threshold() {
        return shared.mode == ExecutionMode.HOST ? 1 : THRESHOLD;
    }

    /** A block was executed {@link #threshold} times. */
    void hot(Cpu c, Block b) {
        if (!c.flat || !b.valid || b.host != null) {
            return;
        }
        if (!lock.tryLock()) {
            b.count = 0; // another vCPU is at it
            return;
        }
        try {
            if (code.isFull()) {
                empty(c);
            }
            translate(b, c.rip);
        } catch (RuntimeException e) {
            shared.sight.failed(c.rip, b.physical());
            // Whatever the reason, the interpreter can run it. The count never comes by here again.
            Log.warn(
                    HotMachineCode.class,
                    "cannot translate guest code: %s; it runs more slowly.".formatted(e));
        } finally {
            lock.unlock();
        }
    }

    private void empty(Cpu c) {
        shared.exclusive.begin(c);
        try {
            code.empty(shared.sight);
            shared.exclusive.forEach(cpu -> cpu.mem.forgetHostCode());
        } finally {
            shared.exclusive.end(c);
        }
    }

    /** Has the next vCPU that wakes drop all code, and waits a while for that. */
    void release() throws InterruptedException {
        CountDownLatch done = new CountDownLatch(1);
        release = done;
        try {
            boolean _ = done.await(RELEASE_SECONDS, TimeUnit.SECONDS);
        } finally {
            release = null;
        }
    }

    /** To be called by a vCPU between two instructions. */
    void releaseIfRequested(Cpu c) {
        CountDownLatch done = release;
        if (done != null && lock.tryLock()) {
            try {
                release = null;
                codeCache.dropPages();
                empty(c);
                code.trim();
                done.countDown();
            } finally {
                lock.unlock();
            }
        }
    }

    /** Translates a block that was hot on another host; no vCPU runs. */
    void ahead(Block b, long linear) {
        lock.lock();
        try {
            if (b.valid && b.host == null && !code.isFull()) {
                translate(b, linear);
            }
        } catch (RuntimeException e) {
            // The list is only a hint: a vCPU that finds the block hot tries again, and logs.
            shared.sight.failed(linear, b.physical());
        } finally {
            lock.unlock();
        }
    }

    private void translate(Block hot, long linear) {
        hot.head = linear;
        int size = gather(hot);
        Translation sight = shared.sight.translation(linear, hot.physical(), size);
        long page = linear - parts.getFirst().distance();
        long[] calls = new long[parts.size()];
        for (int n = 0; n < calls.length; n++) {
            Part p = parts.get(n);
            calls[n] = p.calls() ? call(neighbour(hot, p.next())) : 0;
        }
        HostRegion region =
                code.write(parts, calls, page, hot.physical() & -PAGE, shared.sight.dump());
        sight.written(region.bytes());
        for (Block b : blocks) {
            if (!b.use(region)) {
                region.invalidate(shared.sight, InvalidationReason.WRITTEN);
                sight.end(Translation.Outcome.OVERTAKEN);
                return;
            }
        }
        for (int part = 0; part < blocks.size(); part++) {
            Block b = blocks.get(part);
            if (call(b) != 0) {
                continue; // the host's CPU expects returns at the entry that it has
            }
            HostEntry before = b.host;
            b.host = new HostEntry(region, part);
            if (before != null) {
                code.replace(before.region(), before.part(), region, part);
            }
        }
        sight.end(Translation.Outcome.PUBLISHED);
    }

    /**
     * Collects the hot block and its successors in the same page.
     *
     * @return the number of instructions collected
     */
    private int gather(Block hot) {
        blocks.clear();
        parts.clear();
        taken.clear();
        open.clear();
        int first = (int) hot.physical() & PAGE - 1;
        if (hot.secondPage >= 0) {
            // A vCPU that enters here has already checked the second page's location.
            return take(hot, first).size();
        }
        int count = follow(hot, first);
        while (!open.isEmpty() && count < MAX_SIZE) {
            int d = open.remove();
            Block b = isFree(d) ? neighbour(hot, d) : null;
            if (b != null) {
                count += follow(b, d);
            }
        }
        return count;
    }

    private Part take(Block b, int distance) {
        Part p = new Part(distance, b.decoded, b.bytes);
        blocks.add(b);
        parts.add(p);
        taken.set(distance);
        return p;
    }

    /** Whether a distance is in the page, and no block that begins there is taken. */
    private boolean isFree(int distance) {
        return distance >= 0 && distance < PAGE && !taken.get(distance);
    }

    /**
     * Takes a block, and notes where it leads. What a call returns to comes with the first region
     * that has the call, and with no later one.
     *
     * @return how many instructions that are
     */
    private int follow(Block first, int distance) {
        int count = 0;
        Block b = first;
        int d = distance;
        while (true) {
            Part p = take(b, d);
            count += p.size();
            d = p.next();
            if (!p.calls() || p.target() == d) {
                if (p.fallsThrough() && isFree(d)) {
                    open.add(d);
                }
                if (p.jumps() && isFree(p.target())) {
                    open.add(p.target());
                }
                return count;
            }
            b = isFree(d) ? neighbour(b, d) : null;
            if (b == null || call(b) != 0 || count > MAX_SIZE) {
                return count;
            }
        }
    }

    /** The block at a distance from the page of another, if it is decoded and all in that page. */
    private @Nullable Block neighbour(Block of, int distance) {
        if (distance < 0 || distance >= PAGE) {
            return null;
        }
        Block b = codeCache.find((of.physical() & -PAGE | distance) << 2 | of.key & 3);
        return b != null && b.secondPage < 0 ? b : null;
    }

    /** See {@link HostRegion#call}. */
    private static long call(@Nullable Block b) {
        HostEntry entry = b == null ? null : b.host;
        return entry == null || !entry.region().valid() ? 0 : entry.region().call(entry.part());
    }
}
