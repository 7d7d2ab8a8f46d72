package io.queztl.dsm.memory;

import io.queztl.dsm.protocol.Access;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.machine.memory.SecondStage;
import java.util.ArrayDeque;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;

/**
 * Limits the memory that a node uses for pages of other homes. Beyond the limit the oldest page is
 * evicted: its home takes it back by an ordinary write request, and its memory is freed. A page
 * that merely leaves keeps its memory, because most come back soon. Guarded by the node's lock.
 */
final class ForeignPages {
    /** Pages that one arrival looks at to find one that can go. */
    private static final int TRIES = 8;

    /** With more evictions under way, vCPUs wait before they fetch more. */
    private static final int BACKLOG = 1024;

    private final GuestMemory memory;
    private final long limit;
    private final Consumer<Page> evict;
    private final Consumer<Page> forget;
    private final ArrayDeque<Page> oldestFirst = new ArrayDeque<>();
    private final AtomicInteger evicting = new AtomicInteger();

    /**
     * @param evict asks a page's home to take it back
     * @param forget receives each page whose memory was freed
     */
    ForeignPages(GuestMemory memory, long limitBytes, Consumer<Page> evict, Consumer<Page> forget) {
        this.memory = memory;
        limit = limitBytes >> Page.SHIFT;
        this.evict = evict;
        this.forget = forget;
    }

    /** Notes that a page of another home has come. */
    void arrived(Page p) {
        if (!p.resident) {
            p.resident = true;
            oldestFirst.add(p);
        }
        for (int i = 0; i < TRIES && oldestFirst.size() > limit; i++) {
            Page oldest = oldestFirst.remove();
            if (oldest.isGone()) {
                free(oldest);
            } else if (oldest.access() == Access.ABSENT
                    || oldest.pins > 0
                    || hasCode(oldest) && i < TRIES - 1) {
                oldestFirst.add(oldest);
            } else {
                oldest.evicted = true;
                evicting.incrementAndGet();
                evict.accept(oldest);
            }
        }
    }

    /** All nodes would have to translate the page again. */
    private boolean hasCode(Page p) {
        return (memory.secondStage().state(memory.address(p.offset())) & SecondStage.CODE) != 0;
    }

    /** Notes that a page has left, and its content is sent. */
    void left(Page p) {
        if (!p.evicted) {
            return;
        }
        p.evicted = false;
        evicting.decrementAndGet();
        if (p.isGone()) {
            free(p);
        } else {
            oldestFirst.add(p);
        }
    }

    private void free(Page p) {
        memory.discard(memory.address(p.offset()), Page.BYTES);
        forget.accept(p);
    }

    /** Any thread may ask, without the lock. */
    boolean hasBacklog() {
        return evicting.get() > BACKLOG;
    }

    long bytes() {
        return (long) oldestFirst.size() + evicting.get() << Page.SHIFT;
    }
}
