package io.queztl.cluster.view;

import io.queztl.api.VmEvent;
import io.queztl.api.control.Follower;
import io.queztl.base.CommandException;
import io.queztl.cluster.member.Cluster;
import io.queztl.linux.Log;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.SequencedSet;
import java.util.Set;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * One watch of all members' events. The recorded ones are sorted by time; new ones are passed on as
 * they arrive. A member that was silent delivers what was missed when it answers again.
 */
final class EventMerge {
    private static final int QUEUED_EVENTS = 1024;
    private static final Duration POLL = Duration.ofMillis(200);
    private static final Duration RETRY = Duration.ofMillis(500);

    /** Several processes append to a journal, so its times are in order only up to this much. */
    private static final Duration DISORDER = Duration.ofSeconds(10);

    private final Cluster cluster;
    private final Instant from;
    private final BlockingQueue<VmEvent> arrived = new ArrayBlockingQueue<>(QUEUED_EVENTS);
    private final Map<String, Feed> feeds = new HashMap<>();

    EventMerge(Cluster cluster, Instant from) {
        this.cluster = cluster;
        this.from = from;
    }

    void watch(Consumer<VmEvent> listener, Follower follower)
            throws IOException, InterruptedException {
        Map<String, List<VmEvent>> recorded =
                Survey.ask(cluster, Survey.others(cluster), this::recorded);
        recorded.put(cluster.self(), recorded(cluster.self()));
        List<VmEvent> batch = new ArrayList<>();
        recorded.forEach((node, events) -> {
            Feed feed = new Feed(node);
            events.stream().filter(feed::isNew).forEach(event -> batch.add(event.on(node)));
            feeds.put(node, feed);
        });
        deliver(batch, listener);
        try {
            while (follower.wantsMore()) {
                followMembers();
                if (arrived.poll(POLL.toMillis(), TimeUnit.MILLISECONDS) instanceof VmEvent next) {
                    batch.add(next);
                    arrived.drainTo(batch);
                    deliver(batch, listener);
                }
            }
        } finally {
            feeds.values().forEach(Feed::stop);
        }
    }

    private List<VmEvent> recorded(String node) throws IOException, InterruptedException {
        List<VmEvent> events = new ArrayList<>();
        VmLocator.node(cluster, node).watch(from, events::add, () -> false);
        return events;
    }

    private static void deliver(List<VmEvent> batch, Consumer<VmEvent> listener) {
        batch.sort(Comparator.comparing(EventMerge::time));
        batch.forEach(listener);
        batch.clear();
    }

    private static Instant time(VmEvent event) {
        return Instant.parse(event.time());
    }

    private void followMembers() {
        Set<String> members = cluster.store().current().members().keySet();
        for (String node : members) {
            feeds.computeIfAbsent(node, Feed::new).start();
        }
        for (Feed feed : List.copyOf(feeds.values())) {
            if (!members.contains(feed.node) && !feed.node.equals(cluster.self())) {
                feeds.remove(feed.node);
                feed.stop();
            }
        }
    }

    /** The events of one member. Once started, only its own thread uses its position. */
    private final class Feed {
        private final String node;
        private final Thread thread;
        private final SequencedSet<VmEvent> recent = new LinkedHashSet<>();
        private Instant resumeAt = from;
        private volatile boolean stopped;

        Feed(String node) {
            this.node = node;
            thread = Thread.ofVirtual().name("queztl-events").unstarted(this::run);
        }

        void start() {
            if (thread.getState() == Thread.State.NEW) {
                thread.start();
            }
        }

        void stop() {
            stopped = true;
            thread.interrupt();
        }

        /** Returns false for an event that an earlier connection has delivered. */
        boolean isNew(VmEvent event) {
            if (!recent.add(event)) {
                return false;
            }
            Instant settled = time(event).minus(DISORDER);
            resumeAt = settled.isAfter(resumeAt) ? settled : resumeAt;
            while (!recent.isEmpty() && time(recent.getFirst()).isBefore(resumeAt)) {
                recent.removeFirst();
            }
            return true;
        }

        private void run() {
            try {
                while (!stopped) {
                    try {
                        VmLocator.node(cluster, node).watch(resumeAt, this::queue, () -> !stopped);
                    } catch (CommandException | IOException e) {
                        Log.debug(EventMerge.class, "the events of " + node, e);
                    }
                    Thread.sleep(RETRY);
                }
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        }

        private void queue(VmEvent event) {
            try {
                if (isNew(event)) {
                    arrived.put(event.on(node));
                }
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        }
    }
}
