package io.queztl.cluster.backup;

import io.queztl.base.files.Home;
import io.queztl.base.process.NodeLog;
import io.queztl.base.process.ServiceLoop;
import io.queztl.store.backup.ScheduleBook;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.UnaryOperator;

/**
 * This node's copy of the {@link ScheduleBook}. It exchanges that with each member after a change,
 * when the member returns, and once a minute. Thread-safe.
 */
final class SharedBook {
    private static final Duration PASS = Duration.ofSeconds(5);
    private static final Duration EXCHANGE = Duration.ofMinutes(1);

    private final Home home;
    private final Members members;
    private final Runnable changed;

    /** When each member that is alive was last asked, in nanoseconds. */
    private final Map<String, Long> asked = new ConcurrentHashMap<>();

    SharedBook(Home home, Members members, Runnable changed) {
        this.home = home;
        this.members = members;
        this.changed = changed;
    }

    ScheduleBook read() {
        return ScheduleBook.read(home);
    }

    /** Durably changes this node's copy, and returns it. */
    synchronized ScheduleBook edit(UnaryOperator<ScheduleBook> change) {
        ScheduleBook before = read();
        ScheduleBook after = change.apply(before);
        if (!after.equals(before)) {
            after.write(home);
            asked.clear();
            changed.run();
        }
        return after;
    }

    ScheduleBook merge(ScheduleBook other) {
        return edit(own -> own.merge(other));
    }

    /** Exchanges the book with all members now; returns those that have not answered. */
    List<String> exchange() {
        List<String> missed = new ArrayList<>();
        for (String member : members.others()) {
            if (!members.isAlive(member) || !exchange(member)) {
                missed.add(member);
            }
        }
        return missed;
    }

    private boolean exchange(String member) {
        ScheduleBook own = read();
        ScheduleBook other = members.ask(member, peer -> peer.exchange(own));
        if (other != null) {
            merge(other);
            asked.put(member, System.nanoTime());
        }
        return other != null;
    }

    /** Runs until the thread is interrupted. */
    void run(NodeLog log) {
        ServiceLoop.run(
                "sharing the backup schedules",
                log,
                () -> {
                    for (String member : members.others()) {
                        if (!members.isAlive(member)) {
                            asked.remove(member);
                        } else if (!(asked.get(member) instanceof Long last)
                                || System.nanoTime() - last > EXCHANGE.toNanos()) {
                            exchange(member);
                        }
                    }
                    Thread.sleep(PASS);
                    return true;
                });
    }
}
