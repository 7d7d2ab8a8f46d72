package io.queztl.vmm.migration;

import static io.queztl.vmm.migration.RamPages.PAGE;

import io.queztl.linux.Mmap;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.machine.memory.PageSource;
import io.queztl.machine.memory.SecondStage;
import io.queztl.vmm.builder.VirtualMachine;
import io.queztl.vmm.migration.FrameStream.Frame;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;

/**
 * The target's side of post-copy. A thread that needs an absent page requests it on the second
 * connection, and waits until it arrives there or with the pages that the source pushes on the
 * first. Only a page that is still absent is filled, because the guest may have written the others.
 */
final class AbsentPages implements PageSource {
    private static final long POLL_MILLIS = 100;

    /** Neighbours that are requested with a page, which costs less than another round trip. */
    private static final int READ_AHEAD = 8;

    private final VirtualMachine machine;
    private final GuestMemory memory;
    private final SecondStage stage;
    private final RamPages layout;
    private final FrameStream requests;

    // guarded by this
    private int absent;
    private boolean lost;

    AbsentPages(VirtualMachine machine, FrameStream requests) {
        this.machine = machine;
        this.requests = requests;
        memory = machine.migration().memory();
        stage = memory.secondStage();
        layout = new RamPages(memory);
        Thread.ofPlatform().daemon().name("queztl-migration-pages").start(this::readAnswers);
    }

    /** Marks a received range as absent. */
    synchronized void mark(ByteBuffer payload) throws MigrationException {
        int first = payload.getInt();
        int count = payload.getInt();
        RamPages.check(first, count, layout.ramPages());
        for (int page = first; page < first + count; page++) {
            long address = layout.address(page);
            if (!isAbsent(address)) {
                // Translated code would run without asking for the page.
                memory.written(address, PAGE);
                stage.set(address, SecondStage.ABSENT);
                absent++;
            }
        }
    }

    /** From now on, an access to an absent page waits for it. */
    void activate() {
        stage.pageSource(this);
    }

    private boolean isAbsent(long address) {
        return (stage.state(address) & SecondStage.ABSENT) != 0;
    }

    @Override
    public void fetch(long guestPhysical, long bytes) {
        long end = guestPhysical + bytes;
        for (long at = guestPhysical; at < end; at += PAGE) {
            if (isAbsent(at)) {
                long stop = at + PAGE;
                while (stop < Math.max(end, at + READ_AHEAD * PAGE) && isAbsent(stop)) {
                    stop += PAGE;
                }
                request(layout.page(at), (int) ((stop - at) / PAGE));
                await(at, Math.min(end, stop));
            }
        }
    }

    private void request(int first, int count) {
        try {
            requests.write(
                    FrameType.PAGE_REQUEST, FrameStream.fields().putInt(first).putInt(count));
            requests.flush();
        } catch (IOException e) {
            // The pages still arrive on the first connection, or its failure ends the wait.
        }
    }

    private synchronized void await(long start, long end) {
        boolean interrupted = false;
        for (long at = start; at < end; at += PAGE) {
            while (isAbsent(at)) {
                if (lost || machine.ended()) {
                    throw new IllegalStateException(
                            "a page of the guest did not arrive from the source");
                }
                try {
                    wait(POLL_MILLIS);
                } catch (InterruptedException e) {
                    interrupted = true;
                }
            }
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }

    private void readAnswers() {
        try {
            while (true) {
                fill(requests.read());
            }
        } catch (IOException | RuntimeException e) {
            // As for a request that cannot be sent.
            requests.close();
        }
    }

    /** Takes a frame of pages from either connection. */
    synchronized void fill(Frame frame) throws MigrationException {
        boolean zero = frame.type() == FrameType.ZERO_PAGES;
        if (!zero && frame.type() != FrameType.PAGES) {
            throw frame.type().unexpected();
        }
        ByteBuffer payload = frame.payload();
        int first = payload.getInt();
        int count = zero ? payload.getInt() : RamPages.count(payload);
        RamPages.check(first, count, layout.ramPages());
        MemorySegment data = MemorySegment.ofBuffer(payload);
        for (int n = 0; n < count; n++) {
            long address = layout.address(first + n);
            if (isAbsent(address)) {
                MemorySegment page = memory.ram().asSlice((long) (first + n) * PAGE, PAGE);
                if (!zero) {
                    page.copyFrom(data.asSlice((long) n * PAGE, PAGE));
                } else if (!Mmap.discard(page)) {
                    page.fill((byte) 0);
                }
                int _ = stage.clear(address, SecondStage.ABSENT);
                absent--;
            }
        }
        notifyAll();
    }

    /** Whether all pages have arrived. */
    synchronized boolean complete() {
        return absent == 0;
    }

    /** Ends post-copy; threads that wait for a page fail, so the VM must not run on without it. */
    synchronized void close() {
        lost = true;
        if (absent == 0) {
            stage.pageSource(null);
        }
        notifyAll();
        requests.close();
    }
}
