package io.queztl.dsm.memory;

import io.queztl.dsm.protocol.Access;
import io.queztl.dsm.transport.Frame;
import io.queztl.dsm.transport.FrameType;
import io.queztl.dsm.transport.Mesh;
import io.queztl.linux.HostFile;
import io.queztl.linux.LinuxException;
import io.queztl.linux.SparseCopy;
import io.queztl.machine.cpu.Topology;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.machine.memory.RamFile;
import io.queztl.machine.memory.RamRegion;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.io.UncheckedIOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Moves all of RAM while no vCPU runs: from the first node to the homes, and back for a snapshot.
 */
public final class MemoryTransfer {
    private static final long PIECE = 16 << 20;

    private final GuestMemory memory;
    private final SharedMemory shared;
    private final Mesh mesh;
    private final MemorySegment buffer = Arena.ofAuto().allocate(Page.BYTES);

    // Guarded by this.
    private @Nullable HostFile target;
    private @Nullable LinuxException failure;

    /** Adds the transfer to a mesh that has not started. */
    public MemoryTransfer(GuestMemory memory, SharedMemory shared, Mesh mesh) {
        this.memory = memory;
        this.shared = shared;
        this.mesh = mesh;
        mesh.on(FrameType.CONTENT, this::receive);
    }

    /** On the first node: sends the pages that are not zero to their homes, and frees them here. */
    public void scatter() throws IOException {
        RamFile file = Objects.requireNonNull(memory.file());
        long bytes = memory.ramBytes();
        try (HostFile content = file.open()) {
            if (file.live()) {
                // Reading a hole through the mapping would allocate it.
                SparseCopy.read(content, 0, bytes, this::scatter);
            } else {
                for (long at = 0; at < bytes; at += PIECE) {
                    SparseCopy.pass(
                            memory.ram().asSlice(at, Math.min(PIECE, bytes - at)),
                            this::scatter,
                            at);
                }
            }
        } catch (UncheckedIOException e) {
            throw e.getCause();
        }
        long share = new Topology(mesh.nodes(), mesh.nodes()).memoryStart(1, bytes);
        for (RamRegion region : memory.regions()) {
            long own = Math.clamp(share - region.ramOffset(), 0, region.bytes());
            if (own < region.bytes()) {
                memory.discard(region.guestPhysical() + own, region.bytes() - own);
            }
        }
    }

    private void scatter(long position, MemorySegment pages) {
        for (long at = 0; at < pages.byteSize(); at += Page.BYTES) {
            int number = (int) (position + at >> Page.SHIFT);
            int home = shared.home(number);
            if (home == 0) {
                shared.markFilled(number);
                continue;
            }
            mesh.append(home, FrameType.CONTENT, number, 0, pages, at, Page.BYTES);
            try {
                mesh.awaitRoom(home);
            } catch (InterruptedIOException e) {
                throw new UncheckedIOException(e);
            }
        }
    }

    private synchronized void receive(int from, Frame frame) {
        int number = frame.number();
        long offset = (long) number << Page.SHIFT;
        boolean first = mesh.self() == 0;
        if (frame.length() != Page.BYTES
                || number < 0
                || offset >= memory.ramBytes()
                || shared.home(number) != (first ? from : mesh.self())) {
            throw new IllegalStateException("it has sent the content of a wrong page");
        }
        if (first) {
            frame.copyTo(buffer, 0);
            store(offset, buffer);
        } else {
            frame.copyTo(memory.ram(), offset);
            shared.markFilled(number);
        }
    }

    /** On the first node: sets the file that {@link #sendShare} fills, on any node. */
    public synchronized void beginCopy(HostFile file) {
        file.setLength(memory.ramBytes());
        target = file;
        failure = null;
    }

    /**
     * Ends {@link #beginCopy}.
     *
     * @throws IOException if the file could not be written
     */
    public synchronized void endCopy() throws IOException {
        target = null;
        if (failure != null) {
            throw new IOException(failure.getMessage(), failure);
        }
    }

    private synchronized void store(long offset, MemorySegment page) {
        try {
            if (target != null && failure == null) {
                target.writeAll(offset, page);
            }
        } catch (LinuxException e) {
            // A full disk fails the snapshot, not the VM.
            failure = e;
        }
    }

    /**
     * Sends this node's share to the first node's file. It reads each page through the protocol, so
     * a page that is still on its way between two nodes is not missed.
     */
    public void sendShare() throws IOException {
        Topology shares = new Topology(mesh.nodes(), mesh.nodes());
        long end = shares.memoryStart(mesh.self() + 1, memory.ramBytes());
        Waiter waiter = new Waiter();
        for (long at = shares.memoryStart(mesh.self(), memory.ramBytes());
                at < end;
                at += Page.BYTES) {
            if (shared.isUsed((int) (at >> Page.SHIFT))) {
                Page p = shared.acquire(at, Access.SHARED, waiter);
                try {
                    send(p);
                } finally {
                    shared.unpin(at, Page.BYTES);
                }
            }
        }
    }

    private void send(Page p) throws IOException {
        if (SparseCopy.zeros(memory.ram(), p.offset(), p.offset() + Page.BYTES)) {
            return;
        }
        if (mesh.self() == 0) {
            store(p.offset(), memory.ram().asSlice(p.offset(), Page.BYTES));
        } else {
            mesh.append(0, FrameType.CONTENT, p.number, 0, memory.ram(), p.offset(), Page.BYTES);
            mesh.awaitRoom(0);
        }
    }
}
