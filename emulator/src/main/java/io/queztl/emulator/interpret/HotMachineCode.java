package io.queztl.emulator.interpret;

import io.queztl.emulator.ExecutionMode;
import io.queztl.emulator.bytecode.Part;
import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.cpu.Shared;
import io.queztl.emulator.instrumentation.InvalidationReason;
import io.queztl.emulator.instrumentation.Translation;
import io.queztl.emulator.machinecode.HostCode;
import io.queztl.emulator.machinecode.HostRegion;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.ReentrantLock;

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

    private static final System.Logger LOG = System.getLogger(HotMachineCode.class.getName());

    private final CodeCache codeCache;
    private final Shared shared;
    private final HostCode code;

    /** Nobody waits for it: a vCPU that does could not stand still for another. */
    private final ReentrantLock lock = new ReentrantLock();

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
                shared.exclusive.begin(c);
                try {
                    code.empty(shared.sight);
                    shared.exclusive.forEach(cpu -> cpu.mem.forgetHostCode());
                } finally {
                    shared.exclusive.end(c);
                }
            }
            translate(b, c.rip);
        } catch (RuntimeException e) {
            shared.sight.failed(c.rip, b.physical());
            // Whatever the reason, the interpreter can run it. The count never comes by here again.
            LOG.log(System.Logger.Level.WARNING, "code is not translated: " + e);
        } finally {
            lock.unlock();
        }
    }

    private void translate(Block hot, long linear) {
        Map<Integer, Block> blocks = gather(hot);
        List<Part> parts = new ArrayList<>();
        blocks.forEach((distance, b) -> parts.add(new Part(distance, b.decoded, b.bytes)));
        int size = parts.stream().mapToInt(p -> p.insns().length).sum();
        Translation sight = shared.sight.translation(linear, hot.physical(), size);
        long page = linear - parts.getFirst().distance();
        HostRegion region = code.write(parts, page, hot.physical() & -PAGE, shared.sight.dump());
        sight.written(region.bytes());
        for (Block b : blocks.values()) {
            if (!b.use(region)) {
                region.invalidate(shared.sight, InvalidationReason.WRITTEN);
                sight.end(Translation.Outcome.OVERTAKEN);
                return;
            }
        }
        blocks.forEach((distance, b) -> {
            HostEntry before = b.host;
            HostEntry now = new HostEntry(region, region.part(distance));
            b.host = now;
            if (before != null) {
                code.replace(before.region(), before.part(), region, now.part());
            }
        });
        sight.end(Translation.Outcome.PUBLISHED);
    }

    /** The hot block and those it leads to in the same page, by distance from that. */
    private Map<Integer, Block> gather(Block hot) {
        Map<Integer, Block> blocks = new LinkedHashMap<>();
        long page = hot.physical() & -PAGE;
        int first = (int) hot.physical() & PAGE - 1;
        blocks.put(first, hot);
        if (hot.secondPage >= 0) {
            // Whoever comes here has looked where the second page lies.
            return blocks;
        }
        int count = hot.decoded.length;
        ArrayDeque<Integer> open = new ArrayDeque<>();
        follow(hot, first, open);
        while (!open.isEmpty() && count < MAX_SIZE) {
            int d = open.remove();
            if (d < 0 || d >= PAGE || blocks.containsKey(d)) {
                continue;
            }
            Block b = codeCache.find((page | d) << 2 | hot.key & 3);
            if (b != null && b.secondPage < 0) {
                count += b.decoded.length;
                blocks.put(d, b);
                follow(b, d, open);
            }
        }
        return blocks;
    }

    private static void follow(Block b, int distance, ArrayDeque<Integer> open) {
        Part p = new Part(distance, b.decoded, b.bytes);
        if (p.fallsThrough()) {
            open.add(p.next());
        }
        if (p.jumps() && p.target() != Part.UNKNOWN) {
            open.add(p.target());
        }
    }
}
