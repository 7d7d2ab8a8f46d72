package io.queztl.emulator.mmu;

import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.nativemode.NativeCpu;
import io.queztl.machine.node.OtherNodes;
import io.queztl.machine.node.PageAccess;
import io.queztl.machine.node.TlbOwner;

/**
 * Gets a vCPU of a distributed VM the pages that it accesses, and drops its translations to those
 * that leave. A page can leave whenever the vCPU is suspended, also within an instruction; code
 * that keeps an offset in RAM across a second lookup compares {@link Mmu#suspensions}.
 */
public final class RemotePages implements TlbOwner {
    private final Cpu c;
    private final PageAccess pages;

    /** Registers a vCPU with its node. */
    @SuppressWarnings("this-escape") // the node calls back only once the vCPU has taken a page
    public RemotePages(Cpu c, OtherNodes peers) {
        this.c = c;
        pages = peers.attach(this);
    }

    /**
     * Returns when the vCPU may access a page.
     *
     * @param page its offset in RAM
     * @param linear as in {@link PageAccess#take}
     */
    public void need(long page, boolean write, long linear) {
        while (!pages.take(page, write, linear)) {
            c.beginWait();
            try {
                pages.await(page, write, linear, c.rip);
            } finally {
                c.endWait();
            }
        }
    }

    /** Like {@link #need}, but returns false instead of waiting for another node. */
    public boolean takeIfPresent(long page, boolean write, long linear) {
        return pages.take(page, write, linear);
    }

    void insist(int attempt) {
        pages.insist(attempt);
    }

    /** Answers {@link Cpu#ATTENTION_PAGES}. */
    public void poll() {
        c.unattend(Cpu.ATTENTION_PAGES);
        pages.poll();
    }

    /** See {@link PageAccess#suspend}. */
    public void suspend() {
        c.mem.suspensions++;
        pages.suspend();
    }

    /** See {@link PageAccess#resume}. No other vCPU may be in an exclusive section. */
    public void resume() {
        pages.resume();
    }

    @Override
    public void attend() {
        c.attend(Cpu.ATTENTION_PAGES);
    }

    @Override
    public void drop(long page, long linear, boolean writesOnly) {
        // Translated code may hold the result of a lookup for the next instructions.
        c.mem.fetchGeneration++;
        if (c.nativeCpu instanceof NativeCpu natively) {
            natively.losePage(page);
        }
        if (linear == PageAccess.ANY_ADDRESS) {
            c.mem.now.flushData(page, writesOnly);
        } else {
            c.mem.now.flushDataAt(linear, writesOnly);
        }
    }

    @Override
    public void dropAll() {
        c.mem.flushAll();
        if (c.nativeCpu instanceof NativeCpu natively) {
            natively.loseAllPages();
        }
    }
}
