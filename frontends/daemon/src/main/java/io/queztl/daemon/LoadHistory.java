package io.queztl.daemon;

import io.queztl.node.LoadSampler.Load;
import io.queztl.node.LoadSampler.Traffic;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/** The load of each VM, and of all together, in the last hour. Thread-safe. */
public final class LoadHistory {
    static final int RETAINED_SECONDS = 3600;

    /** The key of the sum; no VM has it. */
    static final String ALL = "";

    private static final Traffic NO_TRAFFIC = new Traffic(0, 0, 0, 0);

    private final Map<String, Deque<Point>> series = new HashMap<>();
    private Map<String, Point> latest = Map.of();

    /**
     * The averages of one interval; traffic is in bytes per second. The components are JSON keys of
     * REST.
     *
     * @param time the interval's end, in milliseconds since 1970
     * @param millis its length
     * @param cpuPercent 100 is one core
     */
    public record Point(
            long time,
            long millis,
            double cpuPercent,
            long residentBytes,
            long netReceived,
            long netSent,
            long diskRead,
            long diskWritten) {
        private static Point of(long time, long millis, Load load) {
            Traffic rates = Objects.requireNonNullElse(load.perSecond(), NO_TRAFFIC);
            return new Point(
                    time,
                    millis,
                    load.cpuPercent(),
                    load.residentBytes(),
                    rates.netReceived(),
                    rates.netSent(),
                    rates.diskRead(),
                    rates.diskWritten());
        }

        private Point plus(Point other) {
            return new Point(
                    time,
                    millis,
                    Math.round(10 * (cpuPercent + other.cpuPercent)) / 10.0,
                    residentBytes + other.residentBytes,
                    netReceived + other.netReceived,
                    netSent + other.netSent,
                    diskRead + other.diskRead,
                    diskWritten + other.diskWritten);
        }
    }

    LoadHistory() {}

    /** Records the loads of an interval, and drops the points that are too old. */
    synchronized void add(long time, long millis, List<Load> loads) {
        Map<String, Point> points = new HashMap<>();
        Point sum = new Point(time, millis, 0, 0, 0, 0, 0, 0);
        for (Load load : loads) {
            Point point = Point.of(time, millis, load);
            sum = sum.plus(point);
            if (load.seconds() > 0) {
                points.put(load.vm().key(), point);
            }
        }
        latest = Map.copyOf(points);
        points.put(ALL, sum);
        long oldest = time - RETAINED_SECONDS * 1000L;
        for (Deque<Point> each : series.values()) {
            // Points are in the future after the host's clock was set back.
            each.removeIf(point -> point.time < oldest || point.time >= time);
        }
        series.values().removeIf(Deque::isEmpty);
        points.forEach(
                (key, point) -> series.computeIfAbsent(key, _ -> new ArrayDeque<>()).add(point));
    }

    /** Returns the points of a VM, or of {@link #ALL}, from a time on; the oldest first. */
    synchronized List<Point> since(String key, long time) {
        Deque<Point> points = series.get(key);
        return points == null
                ? List.of()
                : points.stream().filter(point -> point.time >= time).toList();
    }

    /** Returns the points of the last interval, by the key of their VM. */
    synchronized Map<String, Point> latest() {
        return latest;
    }
}
