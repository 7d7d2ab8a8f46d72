package io.queztl.cluster.replica;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The newest ledger that this member knows. Its own Raft server and other members offer it only
 * what is committed, so it takes whatever arrives first, and never goes back. Thread-safe.
 */
public final class Replica {
    private static final int RECENT_ENTRIES = 512;

    private final LedgerFormat format;

    /** The entries that led to the ledger, oldest first. */
    private final Deque<Entry> recent = new ArrayDeque<>();

    private volatile Ledger ledger;

    /** Starts with a stored or received ledger. */
    public Replica(LedgerFormat format, Ledger ledger) {
        this.format = format;
        this.ledger = ledger;
    }

    /** Returns the format in which it applies entries. */
    public LedgerFormat format() {
        return format;
    }

    /** Returns the ledger at once. */
    public Ledger ledger() {
        return ledger;
    }

    /**
     * Takes a ledger if it is newer.
     *
     * @param last the entry that led to it, if known
     */
    public synchronized void offer(Ledger offered, @Nullable Entry last) {
        if (offered.position() <= ledger.position()) {
            return;
        }
        Ledger.requireSupported(offered.version(), format.supported());
        if (last != null && offered.position() == ledger.position() + 1) {
            recent.addLast(last);
            if (recent.size() > RECENT_ENTRIES) {
                recent.removeFirst();
            }
        } else {
            recent.clear();
        }
        ledger = offered;
        notifyAll();
    }

    /** Takes what is new in another member's update. */
    public synchronized void accept(Update update) {
        if (update.ledger() != null) {
            offer(update.ledger(), null);
        }
        long position = update.from();
        for (Entry entry : update.entries()) {
            if (position++ == ledger.position()) {
                offer(format.apply(ledger, entry), entry);
            }
        }
    }

    /** Returns what a member at a position lacks. */
    public synchronized Update since(long position) {
        long missing = Math.max(0, ledger.position() - position);
        return missing > recent.size()
                ? new Update(position, List.of(), ledger)
                : new Update(
                        position, recent.stream().skip(recent.size() - missing).toList(), null);
    }

    /** Waits until the ledger passes a test or the time is over, and returns it. */
    public synchronized Ledger await(Predicate<Ledger> test, Duration timeout)
            throws InterruptedException {
        long end = System.nanoTime() + timeout.toNanos();
        while (!test.test(ledger) && end - System.nanoTime() > 0) {
            TimeUnit.NANOSECONDS.timedWait(this, end - System.nanoTime());
        }
        return ledger;
    }
}
