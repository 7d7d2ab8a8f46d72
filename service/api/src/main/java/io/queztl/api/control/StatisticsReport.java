package io.queztl.api.control;

import io.queztl.linux.OwnProcess;
import java.lang.management.ClassLoadingMXBean;
import java.lang.management.CompilationMXBean;
import java.lang.management.GarbageCollectorMXBean;
import java.lang.management.ManagementFactory;
import java.lang.management.MemoryPoolMXBean;
import java.lang.management.MemoryUsage;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;
import java.util.StringJoiner;

/** What {@code --stats} prints: the CPU's counters, then the JVM's. */
public final class StatisticsReport {
    private static final String INDENT = "  ";

    private final Map<String, Map<String, Number>> sections;

    /** Combines the CPU's counters with those of this JVM. */
    public StatisticsReport(Map<String, Map<String, Number>> cpu) {
        sections = new LinkedHashMap<>(cpu);
        sections.put("jvm", jvm());
    }

    private StatisticsReport(Map<String, Map<String, Number>> sections, boolean whole) {
        this.sections = sections;
    }

    /** Wraps the counters that another process has sent, which include those of its JVM. */
    public static StatisticsReport of(Map<String, Map<String, Number>> sections) {
        return new StatisticsReport(sections, true);
    }

    /** All counters, by section and name. */
    public Map<String, Map<String, Number>> sections() {
        return sections;
    }

    private static Map<String, Number> jvm() {
        Map<String, Number> s = new LinkedHashMap<>();
        CompilationMXBean compiler = ManagementFactory.getCompilationMXBean();
        if (compiler != null && compiler.isCompilationTimeMonitoringSupported()) {
            s.put("jitCompileSeconds", compiler.getTotalCompilationTime() / 1e3);
        }
        long gc = 0;
        long collections = 0;
        for (GarbageCollectorMXBean b : ManagementFactory.getGarbageCollectorMXBeans()) {
            gc += Math.max(0, b.getCollectionTime());
            collections += Math.max(0, b.getCollectionCount());
        }
        s.put("gcSeconds", gc / 1e3);
        s.put("gcCollections", collections);
        long code = 0;
        for (MemoryPoolMXBean pool : ManagementFactory.getMemoryPoolMXBeans()) {
            String name = pool.getName();
            if (name.startsWith("CodeHeap") || name.equals("CodeCache")) {
                code += used(pool);
            } else if (name.equals("Metaspace")) {
                s.put("metaspaceBytes", used(pool));
            }
        }
        s.put("codeCacheBytes", code);
        s.put("heapBytes", ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed());
        ClassLoadingMXBean classes = ManagementFactory.getClassLoadingMXBean();
        s.put("classesLoaded", classes.getLoadedClassCount());
        s.put("classesUnloaded", classes.getUnloadedClassCount());
        long uptime =
                OwnProcess.sinceFork() instanceof Duration age
                        ? age.toMillis()
                        : ManagementFactory.getRuntimeMXBean().getUptime();
        s.put("uptimeSeconds", uptime / 1e3);
        return s;
    }

    private static long used(MemoryPoolMXBean pool) {
        MemoryUsage usage = pool.getUsage();
        return usage == null ? 0 : usage.getUsed();
    }

    /** Formats the counters as a table. */
    public String table() {
        StringBuilder s = new StringBuilder();
        sections.forEach((section, values) -> {
            if (!values.isEmpty()) {
                s.append(section).append('\n');
                values.forEach((name, value) ->
                        s.append(
                                "%s%-24s %16s%n"
                                        .formatted(INDENT, label(name), number(value, "%,d"))));
            }
        });
        return s.toString();
    }

    /** Formats the counters as one line of JSON: an object of objects of numbers. */
    public String json() {
        StringJoiner all = new StringJoiner(",", "{", "}\n");
        sections.forEach((section, values) -> {
            StringJoiner object = new StringJoiner(",", "\"" + section + "\":{", "}");
            values.forEach((name, value) -> object.add("\"" + name + "\":" + number(value, "%d")));
            all.add(object.toString());
        });
        return all.toString();
    }

    private static String number(Number value, String integer) {
        return value instanceof Double d
                ? String.format(Locale.ROOT, "%.3f", d)
                : String.format(Locale.ROOT, integer, value.longValue());
    }

    /** Turns {@code readFills} into {@code read fills}, and {@code GP} into {@code #GP}. */
    private static String label(String name) {
        return name.equals(name.toUpperCase(Locale.ROOT))
                ? "#" + name
                : name.replaceAll("([A-Z])", " $1").toLowerCase(Locale.ROOT);
    }
}
