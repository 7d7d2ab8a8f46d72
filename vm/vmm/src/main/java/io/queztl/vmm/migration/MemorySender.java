package io.queztl.vmm.migration;

import static io.queztl.vmm.migration.RamPages.PAGE;

import io.queztl.linux.HostFile;
import io.queztl.vmm.builder.MigrationAccess;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.util.BitSet;
import java.util.function.LongConsumer;

/** Tracks which pages the target lacks, and sends them. */
final class MemorySender implements AutoCloseable {
    private final MigrationAccess machine;
    private final FrameStream stream;
    private final Pacer pacer;
    private final RamPages layout;
    private final HostFile file;
    private final PageWriter writer;
    private final BitSet pending;
    private final LongConsumer addPending = this::addPending;
    private int pendingPages;

    /** Starts the dirty log; all allocated pages are pending. */
    MemorySender(MigrationAccess machine, FrameStream stream, Pacer pacer) {
        this.machine = machine;
        this.stream = stream;
        this.pacer = pacer;
        layout = new RamPages(machine.memory());
        machine.betweenResets(() -> machine.cpus().watchWrites(true));
        file = machine.ram().open();
        writer = new PageWriter(stream, file, FrameType.PAGES);
        pending = PageWriter.allocated(file, layout.allPages());
        // The target's ROM holds its own firmware file, which may be another build.
        pending.set(layout.ramPages(), layout.allPages());
        pendingPages = pending.cardinality();
    }

    /** Adds the pages that were written since the last call to the pending ones. */
    void collect() {
        machine.betweenResets(() -> {
            machine.cpus().gatherWrites();
            machine.memory().secondStage().takeDirty(addPending);
        });
    }

    private void addPending(long guestPhysical) {
        int page = layout.page(guestPhysical);
        if (page >= 0 && !pending.get(page)) {
            pending.set(page);
            pendingPages++;
        }
    }

    long pendingBytes() {
        return (long) pendingPages * PAGE;
    }

    long sentBytes() {
        return writer.dataBytes();
    }

    /** Sends the pages with hot code and then its list, for the target to translate meanwhile. */
    void sendHotCode() throws IOException {
        long[] all = machine.cpus().hotCode();
        int length = Math.min(all.length, FrameType.HOT_CODE.maxBytes / Long.BYTES);
        if (length == 0) {
            return;
        }
        BitSet pages = new BitSet();
        for (int n = 0; n < length; n += 2) {
            int page = layout.page(all[n]);
            if (page >= 0) {
                pages.set(page);
            }
        }
        pages.and(pending);
        send(pages);
        ByteBuffer list = ByteBuffer.allocate(length * Long.BYTES);
        list.asLongBuffer().put(all, 0, length);
        stream.write(FrameType.HOT_CODE, FrameStream.fields(), MemorySegment.ofArray(list.array()));
    }

    /** Sends all pending pages. */
    void send() throws IOException {
        send(pending);
    }

    private void send(BitSet pages) throws IOException {
        for (int first = pages.nextSetBit(0); first >= 0; ) {
            int end = runEnd(pages, first);
            writer.write(first, end - first, true);
            pendingPages -= end - first;
            pacer.pace();
            first = pages.nextSetBit(end);
        }
        // Only now: clearing the highest bit of a set searches for the next one.
        pending.andNot(pages);
    }

    private static int runEnd(BitSet pages, int first) {
        int end = first + 1;
        while (end - first < RamPages.MAX_RUN && pages.get(end)) {
            end++;
        }
        return end;
    }

    /** Announces the pending pages as absent, for post-copy; they stay pending. */
    void sendAbsent() throws IOException {
        for (int first = pending.nextSetBit(0); first >= 0; ) {
            int end = pending.nextClearBit(first);
            stream.write(
                    FrameType.ABSENT_PAGES, FrameStream.fields().putInt(first).putInt(end - first));
            first = pending.nextSetBit(end);
        }
    }

    /** Sends the memory that a reset restores. */
    void sendPowerOn(HostFile memory) throws IOException {
        PageWriter powerOn = new PageWriter(stream, memory, FrameType.POWER_ON_PAGES);
        BitSet pages = PageWriter.allocated(memory, layout.allPages());
        for (int first = pages.nextSetBit(0); first >= 0; ) {
            int end = runEnd(pages, first);
            powerOn.write(first, end - first, false);
            pacer.pace();
            first = pages.nextSetBit(end);
        }
    }

    /** Answers the target's requests for pages until the connection ends; on another thread. */
    void serve(FrameStream requests) throws IOException {
        PageWriter answers = new PageWriter(requests, file, FrameType.PAGES);
        while (true) {
            FrameStream.Frame request = requests.read();
            if (request.type() != FrameType.PAGE_REQUEST) {
                throw request.type().unexpected();
            }
            int first = request.payload().getInt();
            int count = request.payload().getInt();
            RamPages.check(first, count, layout.ramPages());
            for (int done = 0; done < count; done += RamPages.MAX_RUN) {
                answers.write(first + done, Math.min(RamPages.MAX_RUN, count - done), true);
            }
            requests.flush();
        }
    }

    /** Ends the dirty log. */
    @Override
    public void close() {
        file.close();
        machine.cpus().watchWrites(false);
    }
}
