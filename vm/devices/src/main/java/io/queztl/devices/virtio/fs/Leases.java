package io.queztl.devices.virtio.fs;

import io.queztl.devices.share.InputGate;
import io.queztl.linux.Inotify;
import java.util.HashSet;
import java.util.Set;

/**
 * Accounts for the names and attributes that the guest may use without asking again. The device
 * cannot revoke a lease, so after a conflicting change it holds the guest's input until all have
 * expired, and grants none while such changes continue. Times are the guest's. Any thread may call.
 */
final class Leases {
    /** The duration of a lease. */
    static final int NANOS = 50_000_000;

    /** Outlasts a lease although the guest counts in ticks, which may be late. */
    static final long HOLD_NANOS = 2L * NANOS;

    /** How long a lease may be in use: it begins only when the guest handles the reply. */
    static final long IN_USE_NANOS = 10L * NANOS;

    /** How long after a conflict no lease is granted; this limits the share of time in holds. */
    static final long SUSPENSION_NANOS = 20 * HOLD_NANOS;

    private static final int REMOVALS = Inotify.DELETE | Inotify.MOVED_FROM | Inotify.MOVED_TO;
    private static final int CONTENT = Inotify.MODIFY | Inotify.ATTRIB | Inotify.CLOSE_WRITE;

    private final InputGate gate;

    /** The names that the guest has used in this span of {@link #IN_USE_NANOS} and the last. */
    private Set<String> names = new HashSet<>(), earlierNames = new HashSet<>();

    private long namesUntil;
    private volatile long inUseUntil;
    private long filesInUseUntil;
    private long suspendedUntil;
    private long filesSuspendedUntil;
    private volatile long changes;
    private volatile long moves;
    private volatile long outdatedPaths;

    Leases(InputGate gate) {
        this.gate = gate;
    }

    /** Counts the changes by others. */
    long changes() {
        return changes;
    }

    /** Counts the changes by others after which a file may have another path. */
    long moves() {
        return moves;
    }

    /** Counts those {@link #moves} during which the guest had leases. */
    long outdatedPaths() {
        return outdatedPaths;
    }

    /** Whether none is granted because of a recent conflict. */
    synchronized boolean areSuspended() {
        return gate.now() < suspendedUntil;
    }

    /** Whether the guest may have a lease. */
    boolean areInUse() {
        return gate.now() < inUseUntil;
    }

    /**
     * Grants a lease if that is safe now.
     *
     * @param name the name by which inotify would report a change
     * @param coversData whether it lets the guest read a file's cached pages
     * @param changesBefore {@link #changes} from before the server looked at the file
     */
    synchronized boolean grant(String name, boolean coversData, long changesBefore) {
        long now = gate.now();
        if (now >= namesUntil) {
            earlierNames = names;
            names = new HashSet<>();
            namesUntil = now + IN_USE_NANOS;
        }
        names.add(name);
        if (changes != changesBefore
                || now < suspendedUntil
                || coversData && now < filesSuspendedUntil) {
            return false;
        }
        inUseUntil = now + IN_USE_NANOS;
        if (coversData) {
            filesInUseUntil = inUseUntil;
        }
        return true;
    }

    /** The guest has renamed a file, which keeps its lease. */
    synchronized void renamed(String newName) {
        if (areInUse()) {
            names.add(newName);
        }
    }

    /** The host or another VM has changed something. */
    synchronized void changed(Inotify.Event event) {
        changes++;
        if (event.is(REMOVALS | Inotify.OVERFLOW)) {
            moves++;
            if (areInUse()) {
                outdatedPaths++;
            }
        }
        if (!event.is(CONTENT)
                || event.is(Inotify.IS_DIRECTORY)
                || names.contains(event.name())
                || earlierNames.contains(event.name())) {
            conflict();
        }
    }

    /** A lease may be outdated. */
    synchronized void conflict() {
        long now = gate.now();
        if (now < inUseUntil || now < suspendedUntil) {
            suspendedUntil = now + SUSPENSION_NANOS;
        }
        if (now < inUseUntil) {
            gate.hold(HOLD_NANOS);
            inUseUntil = 0;
            filesInUseUntil = 0;
        }
    }

    /** The guest has taken a lock, whose last holder may have stored to a mapping unnoticed. */
    synchronized void locked() {
        long now = gate.now();
        filesSuspendedUntil = now + SUSPENSION_NANOS;
        if (now < filesInUseUntil) {
            gate.hold(HOLD_NANOS);
            filesInUseUntil = 0;
        }
    }

    /** Starts again at a restored time. The folder may have changed since the saved leases. */
    synchronized void restore(boolean wereInUse) {
        namesUntil = inUseUntil = filesInUseUntil = suspendedUntil = filesSuspendedUntil = 0;
        if (wereInUse) {
            gate.hold(HOLD_NANOS);
        }
    }
}
