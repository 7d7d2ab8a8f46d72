package io.queztl.devices.virtio.fs;

import static io.queztl.devices.share.Errno.ESTALE;

import io.queztl.devices.share.InputGate;
import io.queztl.devices.share.ShareException;
import io.queztl.devices.virtio.fs.VirtioFsState.Delegation;
import io.queztl.linux.FileStatus;
import io.queztl.linux.HostFolder.Inode;
import io.queztl.linux.LinuxException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.SequencedMap;
import org.jspecify.annotations.Nullable;

/**
 * The regular files whose name and attributes the guest keeps for a minute ({@code
 * docs/inside/share-cache.md}). Each has an inotify watch, and a change by another process has the
 * agent {@link FuseRecall recall} it. Times are the guest's. Its lock comes before that of {@link
 * FolderWatch}.
 */
final class Delegations {
    static final int SECONDS = 60;

    /** The guest counts from when it handles the reply. */
    private static final long IN_USE_NANOS = (SECONDS + 10) * 1_000_000_000L;

    /** Offsets in {@code fuse_entry_out}. */
    private static final int NAME_SECONDS = 16, ATTRIBUTE_SECONDS = 24, ATTRIBUTES = 40;

    private static final class Grant {
        final Delegation file;
        long since;

        /** The {@code fuse_attr} that the guest was sent; empty after a restore. */
        final byte[] attributes;

        /** The guest has looked the name up since, or was told to. */
        boolean revalidated;

        /** The guest has read the file since, which makes Linux forget its access time. */
        boolean read;

        Grant(Delegation file, long since, byte[] attributes) {
            this.file = file;
            this.since = since;
            this.attributes = attributes;
        }
    }

    private final FolderWatch watch;
    private final OutdatedFiles outdated;
    private final InputGate gate;

    /** By node ID, oldest first. */
    private final SequencedMap<Integer, Grant> grants = new LinkedHashMap<>();

    /** Where the present reply has times that may be lengthened. */
    private final List<Integer> offered = new ArrayList<>();

    private boolean recallable;
    private long suspendedUntil;
    private int lastRefused;

    Delegations(FolderWatch watch, OutdatedFiles outdated, InputGate gate) {
        this.watch = watch;
        this.outdated = outdated;
        this.gate = gate;
    }

    /**
     * Sets whether the guest's agent can recall a file; one from a snapshot before 0.5.0 cannot.
     */
    synchronized void setRecallable(boolean value) {
        recallable = value;
    }

    /** Begins a request. */
    synchronized void begin() {
        offered.clear();
    }

    /** Watches the file whose entry ends the reply so far, for {@link #commit}. */
    synchronized void offer(Delegation file, Inode inode, FileStatus status, FuseReply reply) {
        int id = file.node();
        long now = gate.now();
        if (!recallable
                || now < suspendedUntil
                || id == lastRefused
                || !outdated.isIdle()
                || grants.get(id) instanceof Grant earlier && !earlier.file.equals(file)
                || !watch.addDelegated(id, inode)) {
            return;
        }
        int start = reply.length() - FuseLayout.ENTRY_OUT;
        grants.putLast(id, new Grant(file, now, reply.from(start + ATTRIBUTES)));
        try {
            // Only a status from after the watch has begun leaves no gap.
            FileStatus watched = inode.status();
            if (watched.changed() == status.changed()
                    && watched.changedNanos() == status.changedNanos()) {
                offered.add(start + NAME_SECONDS);
                offered.add(start + ATTRIBUTE_SECONDS);
            }
        } catch (LinuxException e) {
            // The guest asks again.
        }
    }

    /**
     * Offers the {@code fuse_attr_out} of a delegated file. Linux asks for it after a first read.
     */
    synchronized void offerAttributes(int id) {
        if (grants.get(id) instanceof Grant grant && gate.now() >= suspendedUntil) {
            grant.since = gate.now();
            grants.putLast(id, grant);
            offered.add(0);
        }
    }

    /** Whether the guest is likely to have a file's name and attributes for a good while yet. */
    synchronized boolean isFresh(int id) {
        return grants.get(id) instanceof Grant grant
                && !grant.read
                && !grant.revalidated
                && gate.now() - grant.since < IN_USE_NANOS / 2;
    }

    /** The guest reads a file. */
    synchronized void read(int id) {
        if (grants.get(id) instanceof Grant grant) {
            grant.read = true;
        }
    }

    /**
     * Lengthens the offered times, unless the reply has to wait: a recall would overtake it.
     *
     * @return true if the reply has passed the gate, and must be delivered at once
     */
    synchronized boolean commit(FuseReply reply) {
        if (offered.isEmpty()
                || !gate.isOpen()
                || !outdated.isIdle()
                || !gate.isRefreshed(System.nanoTime())) {
            return false;
        }
        for (int offset : offered) {
            reply.replace(offset, SECONDS);
        }
        return true;
    }

    /** The guest looks up the name of a node ID again, and gets the same file or not. */
    synchronized void lookedUp(Delegation file, boolean same) {
        if (grants.get(file.node()) instanceof Grant grant && grant.file.equals(file)) {
            grant.revalidated = true;
            if (!same) {
                end(file.node());
            }
        }
    }

    /** Throws ESTALE once if the guest may have found a file by a name that is to be recalled. */
    synchronized void beforeOpen(int id) {
        if (outdated.has(OutdatedFiles.recallOf(id))) {
            demandLookup(id);
        }
    }

    /** Throws ESTALE once for a delegated file, since a recall could not tell which name it has. */
    synchronized void beforeRename(int id, int exchanged) {
        demandLookup(id);
        demandLookup(exchanged);
        end(id);
        end(exchanged);
    }

    private void demandLookup(int id) {
        if (grants.get(id) instanceof Grant grant && !grant.revalidated) {
            grant.revalidated = true;
            lastRefused = id;
            throw new ShareException(ESTALE);
        }
    }

    /**
     * Grants none for a while: after a lock, and after ESTALE, for which Linux repeats a call only
     * once.
     */
    synchronized void suspend() {
        suspendedUntil = gate.now() + Leases.SUSPENSION_NANOS;
    }

    /** Returns the delegation of a node ID, or null. */
    synchronized @Nullable Delegation get(int id) {
        return grants.get(id) instanceof Grant grant ? grant.file : null;
    }

    /** Returns the {@code fuse_attr} with which a file was delegated; empty if that is unknown. */
    synchronized byte[] attributes(int id) {
        return grants.get(id) instanceof Grant grant ? grant.attributes : new byte[0];
    }

    /**
     * The agent is done with a recall.
     *
     * @param found whether the guest had the name; if not, it may have yet to handle the reply that
     *     grants it
     */
    synchronized void recalled(int id, boolean found) {
        if (!found
                && grants.get(id) instanceof Grant grant
                && !grant.revalidated
                && gate.now() - grant.since < Leases.IN_USE_NANOS) {
            watch.outdate(OutdatedFiles.recallOf(id));
        } else {
            end(id);
        }
    }

    /** The guest no longer has a file's name. */
    synchronized void end(int id) {
        if (grants.remove(id) != null) {
            watch.removeDelegated(id);
            outdated.remove(OutdatedFiles.recallOf(id));
        }
    }

    /** Frees the watches of those that have run out. */
    synchronized void expire() {
        while (!grants.isEmpty()
                && gate.now() - grants.firstEntry().getValue().since > IN_USE_NANOS) {
            end(grants.firstEntry().getKey());
        }
    }

    synchronized List<Delegation> state() {
        return grants.values().stream().map(grant -> grant.file).toList();
    }

    /** Recalls a delegation of a restored guest, since the file may have changed meanwhile. */
    synchronized void restore(Delegation file) {
        grants.put(file.node(), new Grant(file, gate.now(), new byte[0]));
        watch.outdate(OutdatedFiles.recallOf(file.node()));
    }
}
