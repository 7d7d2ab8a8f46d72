package io.queztl.devices.virtio.fs;

import io.queztl.linux.Inotify;
import java.util.ArrayList;
import java.util.List;
import java.util.function.ObjIntConsumer;

/**
 * Tells the inotify events of the request that is being served from those that other processes
 * cause meanwhile. An event names no process, so it is compared by its watch, name and kind.
 *
 * <p>inotify merges an event with the last in its queue if they are equal. But a write to a watched
 * file in a watched directory causes two different events, so such writes can be counted.
 */
final class OwnChange {
    /** In place of a node ID: any directory. */
    static final int ANYWHERE = 0;

    /** A request causes each of these at most once for a name. */
    private static final int ONCE =
            Inotify.CREATE | Inotify.DELETE | Inotify.MOVED_FROM | Inotify.MOVED_TO;

    private record Expected(int id, String name, int kinds) {}

    private record Claimed(Inotify.Event event, int id) {
        /** Whether it is a write, as a directory reports it with a name, or a file without. */
        boolean isWrite(boolean named) {
            return event.is(Inotify.MODIFY) && event.name().isEmpty() != named;
        }
    }

    private final List<Expected> expected = new ArrayList<>();
    private final List<Claimed> claimed = new ArrayList<>();
    private boolean counting;
    private int ownWrites;

    /**
     * Adds events that the request is about to cause.
     *
     * @param id the node ID of the watched directory or file
     * @param name empty for that node itself
     */
    void expect(int id, String name, int kinds) {
        expected.add(new Expected(id, name, kinds));
    }

    /** The request announces each of its writes, so any further one is another process's. */
    void countWrites() {
        counting = true;
    }

    /** The request is about to make a system call that inotify reports as a write. */
    void expectWrite() {
        ownWrites++;
    }

    /** Returns whether an event is taken for the request's own. */
    boolean claim(Inotify.Event event, int id) {
        for (int i = 0; i < expected.size(); i++) {
            Expected e = expected.get(i);
            if ((e.id == id || e.id == ANYWHERE)
                    && event.is(e.kinds)
                    && e.name.equals(event.name())) {
                expected.set(i, new Expected(e.id, e.name, e.kinds & ~(event.mask() & ONCE)));
                claimed.add(new Claimed(event, id));
                return true;
            }
        }
        return false;
    }

    /** The ID of the watched file to which the request has written, or 0. */
    int writtenFile() {
        for (Claimed each : claimed) {
            if (each.isWrite(false)) {
                return each.id;
            }
        }
        return 0;
    }

    /**
     * Whether writes were to be counted, but the directory's event that separates them is missing.
     */
    boolean isUncounted() {
        return counting && writes(true) == 0;
    }

    private int writes(boolean named) {
        int count = 0;
        for (Claimed each : claimed) {
            count += each.isWrite(named) ? 1 : 0;
        }
        return count;
    }

    /**
     * Ends the request. Another process has caused the events, or some of them, if the request has
     * failed or there are too many.
     */
    void end(boolean succeeded, ObjIntConsumer<Inotify.Event> others) {
        if (!succeeded || counting && Math.max(writes(true), writes(false)) > ownWrites) {
            claimed.forEach(each -> others.accept(each.event, each.id));
        }
        claimed.clear();
        expected.clear();
        counting = false;
        ownWrites = 0;
    }
}
