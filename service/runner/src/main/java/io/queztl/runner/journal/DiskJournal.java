package io.queztl.runner.journal;

import io.queztl.api.control.Mirroring;
import io.queztl.api.control.Mirroring.Position;
import io.queztl.api.control.Operation;
import io.queztl.base.CommandException;
import io.queztl.base.tls.Identity;
import io.queztl.base.tls.MutualTls;
import io.queztl.emulator.jvm.CipherIntrinsics;
import io.queztl.images.disk.MirroredImage;
import io.queztl.linux.Log;
import io.queztl.store.journal.StreamEnd;
import io.queztl.store.journal.WriteLog;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmRun;
import io.queztl.vmm.builder.VirtualMachine;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * Mirrors the disks of this process's VM to its holders, once it has been started. The daemon only
 * says who they are, so the guest continues while that restarts. Thread-safe.
 */
public final class DiskJournal {
    private static final long WATCH_NANOS = TimeUnit.MILLISECONDS.toNanos(500);
    private static final long DRAIN_NANOS = TimeUnit.SECONDS.toNanos(2);

    private final VirtualMachine machine;

    /** This process's own, since it must not have the node's. */
    private final CompletableFuture<Identity> key = new CompletableFuture<>();

    private volatile @Nullable SharedLog log;

    // guarded by this
    private final Map<Mirroring.Holder, JournalSender> senders = new HashMap<>();
    private boolean closed;

    /** Creates one that does nothing yet. */
    public DiskJournal(VirtualMachine machine) {
        this.machine = machine;
    }

    /** Makes flushes wait from the first one on; before the machine starts. */
    public void require(StoredVm vm) throws IOException {
        SharedLog started = start(false);
        StreamEnd end = StreamEnd.read(vm);
        StreamEnd.delete(vm);
        if (end != null && end.disks().equals(stamps())) {
            started.resume(end.position());
        }
    }

    /** Leaves a {@link StreamEnd}; after the machine has been closed, unless it has migrated. */
    public void recordEnd(StoredVm vm) {
        if (!isFollowed()) {
            return;
        }
        finish();
        Position end = handOver();
        try {
            if (vm.exists()
                    && vm.isHere()
                    && machine.mirroredDisks().values().stream().allMatch(MirroredImage::isClosed)
                    && stamps() instanceof Map<String, Integer> disks
                    && vm.run() instanceof VmRun run) {
                new StreamEnd(end, run.number(), disks).write(vm);
            }
        } catch (IOException | CommandException e) {
            Log.debug(DiskJournal.class, "recording the end of the stream; a new one begins", e);
        }
    }

    /** Returns null if a disk is temporary, or a block device, whose time shows no writes. */
    private @Nullable Map<String, Integer> stamps() throws IOException {
        Map<String, Integer> stamps = new HashMap<>();
        for (Map.Entry<String, MirroredImage> disk : machine.mirroredDisks().entrySet()) {
            Path file = Path.of(disk.getKey());
            if (!Files.isRegularFile(file)) {
                return null;
            }
            stamps.put(StreamEnd.stamp(file), disk.getValue().number());
        }
        return stamps;
    }

    private synchronized SharedLog start(boolean alone) {
        SharedLog started = log;
        if (started == null) {
            started = new SharedLog(alone, machine::ended);
            log = started;
            machine.mirror(started);
            Thread.ofPlatform().daemon().name("queztl-journal-watch").start(this::watch);
        }
        return started;
    }

    private void watch() {
        key.complete(Identity.generate());
        if (machine.needsMirror()) {
            CipherIntrinsics.compile();
            MutualTls.warmUp();
        }
        while (!machine.ended()) {
            LockSupport.parkNanos(WATCH_NANOS);
            CipherIntrinsics.renew();
            synchronized (this) {
                senders.values().forEach(JournalSender::watch);
            }
        }
        finish();
    }

    /** Carries out the request. A VM that gets its mirror only now is alone at first. */
    public Mirroring.Status perform(Operation.Mirror request) {
        SharedLog started = start(true);
        Identity own = key.join();
        if (request.writer() == null || request.writer().equals(own.fingerprint())) {
            obey(request, started, own);
        }
        boolean needed = machine.needsMirror();
        return started.query(open -> open.status(own.fingerprint(), needed));
    }

    private synchronized void obey(Operation.Mirror request, SharedLog started, Identity own) {
        if (request.holders() instanceof List<Mirroring.Holder> holders && !closed) {
            started.update(
                    open -> open.follow(holders.stream().map(Mirroring.Holder::node).toList()));
            keepSenders(holders);
            for (Mirroring.Holder holder : holders) {
                senders.computeIfAbsent(holder, _ -> new JournalSender(holder, own, started));
            }
        }
        if (request.counted() instanceof Mirroring.Counted counted) {
            started.update(open -> open.count(counted));
        }
    }

    private void keepSenders(List<Mirroring.Holder> holders) {
        for (Mirroring.Holder holder : List.copyOf(senders.keySet())) {
            if (!holders.contains(holder) && senders.remove(holder) instanceof JournalSender old) {
                old.close();
            }
        }
    }

    /** Returns the place after the last change; null if the disks are not mirrored. */
    public @Nullable Position position() {
        return log instanceof SharedLog started ? started.query(WriteLog::position) : null;
    }

    /** Returns whether the cluster has let holders follow this stream. */
    public boolean isFollowed() {
        return log instanceof SharedLog started
                && started.query(open -> open.status("", true).counted().generation()) > 0;
    }

    /** Sends the rest of the stream, and returns where a migration's target continues it. */
    public Position handOver() {
        SharedLog started = start(true);
        long _ = started.beginSync();
        return started.query(WriteLog::position);
    }

    /** Continues the stream of a migration's source; before the machine starts. */
    public void resume(Position source) {
        start(false).resume(source);
    }

    /**
     * Gives the holders a moment for the rest of the stream, and disconnects. One that lacks it
     * catches up by a checkpoint.
     */
    public void finish() {
        long _ = start(true).beginSync();
        long end = System.nanoTime() + DRAIN_NANOS;
        while (!start(true).query(WriteLog::isDrained) && end - System.nanoTime() > 0) {
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(2));
        }
        close();
    }

    private synchronized void close() {
        closed = true;
        keepSenders(List.of());
    }
}
