package io.queztl.limits;

import java.io.File;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;

/**
 * Counts the processes that this JVM's tests start, also through daemons, by looking at /proc. No
 * JVM ends between two looks; shorter programs may.
 */
final class ProcessCounter {
    private static final int LOOK_MILLIS = 200;

    /** The processes since the last call of {@link #take}. */
    record Count(int jvms, int others) {}

    private enum Kind {
        FOREIGN,
        /** It may still become a JVM, as the launcher does. */
        OTHER,
        JVM
    }

    private final long self = ProcessHandle.current().pid();

    // Guarded by this.
    private Map<Long, Kind> known = new HashMap<>();
    private int jvms;
    private int others;

    private ProcessCounter() {}

    static ProcessCounter start() {
        ProcessCounter counter = new ProcessCounter();
        counter.take();
        Future<?> _ =
                Executors.newSingleThreadScheduledExecutor(
                                Thread.ofPlatform().name("test-processes").daemon().factory())
                        .scheduleWithFixedDelay(
                                counter::look, 0, LOOK_MILLIS, TimeUnit.MILLISECONDS);
        return counter;
    }

    synchronized Count take() {
        look();
        Count count = new Count(jvms, Math.max(0, others));
        jvms = 0;
        others = 0;
        return count;
    }

    private synchronized void look() {
        Map<Long, Kind> now = new HashMap<>();
        for (String name : Objects.requireNonNullElse(new File("/proc").list(), new String[0])) {
            if (Character.isDigit(name.charAt(0))) {
                long pid = Long.parseLong(name);
                Kind before = known.get(pid);
                now.put(pid, before == null || before == Kind.OTHER ? count(pid, now) : before);
            }
        }
        known = now;
    }

    /** /proc lists a parent before its child, unless the IDs have wrapped around. */
    private Kind count(long pid, Map<Long, Kind> now) {
        ProcessHandle process = ProcessHandle.of(pid).orElse(null);
        boolean isNew = !known.containsKey(pid);
        if (process == null || pid == self || (isNew && !isOurs(process, now))) {
            return Kind.FOREIGN;
        }
        if (TestProcesses.read(TestProcesses.file(process, "comm")).equals("java\n")) {
            jvms++;
            others -= isNew ? 0 : 1;
            return Kind.JVM;
        }
        others += isNew ? 1 : 0;
        return Kind.OTHER;
    }

    private boolean isOurs(ProcessHandle process, Map<Long, Kind> now) {
        long parent = process.parent().map(ProcessHandle::pid).orElse(0L);
        return parent == self
                || now.getOrDefault(parent, known.getOrDefault(parent, Kind.FOREIGN))
                        != Kind.FOREIGN
                || TestProcesses.isMarked(process);
    }
}
