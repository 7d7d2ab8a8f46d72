package io.queztl.devices.virtio.fs;

import io.queztl.devices.share.InputGate;
import java.util.LinkedHashSet;
import java.util.SequencedSet;

/**
 * The open files that others have written to, by node ID, until the guest's agent has refreshed
 * them ({@link FuseRefresh}). It does so in rounds, which begin only when they are requested, so a
 * host that writes all the time cannot keep it busy. Times are those of {@link System#nanoTime}.
 * Any thread may call.
 */
final class OutdatedFiles implements InputGate.Refresh {
    private static final int MANY_RECALLS = 128;

    /** After a longer gap between two checks, the host may have stopped this whole process. */
    private static final long LONGEST_STEP_NANOS = 250_000_000;

    private final InputGate gate;
    private final Runnable wake;
    private final SequencedSet<Integer> waiting = new LinkedHashSet<>();
    private final SequencedSet<Integer> round = new LinkedHashSet<>();

    /** The file that the agent is refreshing, or 0. */
    private int current;

    private long waitingSince;
    private long roundSince;
    private boolean inRound;
    private boolean manyRecalls;
    private boolean requested;
    private boolean hasAgent;
    private boolean awaited;
    private long awaitedSince;

    /** How long the guest has been idle since then, and when that was last counted. */
    private long idleNanos, countedAt;

    /**
     * @param wake runs when a round is requested; it must not wait
     */
    OutdatedFiles(InputGate gate, Runnable wake) {
        this.gate = gate;
        this.wake = wake;
    }

    /** Adds a file for the next round; returns true if it is the first. */
    synchronized boolean add(int id) {
        boolean first = waiting.isEmpty();
        if (first) {
            waitingSince = System.nanoTime();
        }
        waiting.add(id);
        return first;
    }

    /** Returns what stands here for the recall of one of the {@link Delegations}. */
    static int recallOf(int id) {
        return -id;
    }

    synchronized boolean has(int id) {
        return waiting.contains(id) || round.contains(id);
    }

    synchronized boolean isRefreshing(int id) {
        return id == current;
    }

    /** Whether there is an agent, and it has nothing to do. */
    synchronized boolean isIdle() {
        return hasAgent && !inRound && waiting.isEmpty();
    }

    /** True once for a round whose recalls would take longer than dropping all unused names. */
    synchronized boolean takeManyRecalls() {
        boolean many = manyRecalls;
        manyRecalls = false;
        return many;
    }

    /** A file is no longer open, or no longer delegated. */
    synchronized void remove(int id) {
        waiting.remove(id);
        if (round.remove(id) && id < 0) {
            awaited = false; // The agent is dropping names.
        }
    }

    /** The guest has written pages back, which is progress if the agent is waiting for that. */
    synchronized void wroteBack(int id) {
        if (id == current) {
            awaited = false;
        }
    }

    /** The guest's mount has ended. */
    synchronized void clear() {
        waiting.clear();
        round.clear();
        inRound = requested = hasAgent = awaited = false;
    }

    /** Sets whether the guest has an agent; without one, no input waits. */
    synchronized void setAgent(boolean present) {
        hasAgent = present;
    }

    /** Requests a round if any file needs one. */
    synchronized void request() {
        if (!requested && !waiting.isEmpty()) {
            requested = true;
            wake.run();
        }
    }

    synchronized boolean isRequested() {
        return requested;
    }

    /** The agent is done with the last file; returns the next, or 0 if it is to wait. */
    int next() {
        boolean ended;
        int id;
        synchronized (this) {
            hasAgent = true;
            awaited = false;
            ended = inRound && round.isEmpty();
            if (round.isEmpty()) {
                if (requested) {
                    round.addAll(waiting);
                    manyRecalls = round.stream().filter(each -> each < 0).count() > MANY_RECALLS;
                    roundSince = waitingSince;
                    waiting.clear();
                    requested = false;
                }
                inRound = !round.isEmpty();
            }
            id = inRound ? round.removeFirst() : 0;
            current = id;
        }
        if (ended) {
            gate.refreshed();
        }
        return id;
    }

    @Override
    public synchronized boolean isDone(long time, long patience) {
        boolean needsRound = !waiting.isEmpty() && waitingSince - time <= 0;
        if (!hasAgent || !needsRound && !(inRound && roundSince - time <= 0)) {
            return true;
        }
        if (needsRound) {
            request();
        }
        long now = System.nanoTime();
        if (!awaited || gate.isGuestPaused()) {
            awaited = true;
            awaitedSince = now;
            idleNanos = 0;
        } else if (!gate.isGuestWorking()) {
            idleNanos += Math.min(now - countedAt, LONGEST_STEP_NANOS);
        }
        countedAt = now;
        return idleNanos > patience || now - awaitedSince > InputGate.MOST_PATIENCE_NANOS;
    }
}
