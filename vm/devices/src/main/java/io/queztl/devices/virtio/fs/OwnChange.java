package io.queztl.devices.virtio.fs;

import io.queztl.linux.Inotify;
import java.util.ArrayList;
import java.util.List;
import java.util.function.ObjIntConsumer;

/**
 * Tells the inotify events of the request that is being served from those that other processes
 * cause meanwhile. An event names no process, so it is compared by its watch, name and kind.
 */
final class OwnChange {
    /** In place of a node ID: any directory. */
    static final int ANYWHERE = 0;

    /** A request causes each of these at most once for a name. */
    private static final int ONCE =
            Inotify.CREATE | Inotify.DELETE | Inotify.MOVED_FROM | Inotify.MOVED_TO;

    private record Expected(int id, String name, int kinds) {}

    private record Claimed(Inotify.Event event, int id) {}

    private final List<Expected> expected = new ArrayList<>();
    private final List<Claimed> claimed = new ArrayList<>();

    /**
     * Adds events that the request is about to cause.
     *
     * @param id the node ID of the watched directory or file
     * @param name empty for that node itself
     */
    void expect(int id, String name, int kinds) {
        expected.add(new Expected(id, name, kinds));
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

    /** Ends the request. If it has failed, another process was first, and has caused the events. */
    void end(boolean succeeded, ObjIntConsumer<Inotify.Event> others) {
        if (!succeeded) {
            claimed.forEach(each -> others.accept(each.event, each.id));
        }
        claimed.clear();
        expected.clear();
    }
}
