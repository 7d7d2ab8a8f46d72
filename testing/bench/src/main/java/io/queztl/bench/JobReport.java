package io.queztl.bench;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.DoubleStream;
import org.jspecify.annotations.Nullable;

/** The times of whole jobs. Its ratios are Queztl's time divided by a peer's. */
final class JobReport {
    static final String QUEZTL = "queztl";
    static final String PODMAN = "podman";

    private final Set<Job> jobs = new LinkedHashSet<>();
    private final Set<String> engines = new LinkedHashSet<>();
    private final Map<Cell, List<Double>> seconds = new HashMap<>();
    private final Map<Cell, List<Double>> coldSeconds = new HashMap<>();
    private final Map<Cell, List<Double>> loadSeconds = new HashMap<>();
    private final Map<Cell, String> outputs = new HashMap<>();
    private final Map<Cell, String> failures = new HashMap<>();

    private final PhaseReport phases = new PhaseReport("warm");
    private final PhaseReport coldPhases = new PhaseReport("cold");

    private record Cell(String job, String engine) {}

    /** Records the seconds of a run's parts. */
    void addPhases(Job job, String engine, Map<String, Double> times) {
        phases.add(job, engine, times);
    }

    /** As {@link #addPhases}, on a new installation. */
    void addColdPhases(Job job, String engine, Map<String, Double> times) {
        coldPhases.add(job, engine, times);
    }

    /** Records a run that has succeeded. */
    void add(Job job, String engine, double time, String output) {
        Cell cell = cell(job, engine);
        seconds.computeIfAbsent(cell, _ -> new ArrayList<>()).add(time);
        compare(cell, output);
    }

    /**
     * Records a run on a new installation.
     *
     * @param time of the engine's start and the job
     * @param load of the image's import between them
     */
    void addCold(Job job, String engine, double time, double load, String output) {
        Cell cell = cell(job, engine);
        coldSeconds.computeIfAbsent(cell, _ -> new ArrayList<>()).add(time);
        loadSeconds.computeIfAbsent(cell, _ -> new ArrayList<>()).add(load);
        compare(cell, output);
    }

    private void compare(Cell cell, String output) {
        if (!outputs.computeIfAbsent(cell, _ -> output).equals(output)) {
            failures.putIfAbsent(cell, "its output differs between runs");
        }
    }

    /** Records a run that has failed. */
    void fail(Job job, String engine, String reason) {
        failures.putIfAbsent(cell(job, engine), reason);
    }

    private Cell cell(Job job, String engine) {
        jobs.add(job);
        engines.add(engine);
        return new Cell(job.name(), engine);
    }

    /** Returns why an engine's times do not count, or null. podman's output is the right one. */
    private @Nullable String failure(String job, String engine) {
        Cell cell = new Cell(job, engine);
        if (failures.containsKey(cell)) {
            return failures.get(cell);
        }
        String expected = outputs.get(new Cell(job, PODMAN));
        return expected == null || expected.equals(outputs.get(cell))
                ? null
                : "its output differs from podman's";
    }

    /** Returns not a number if the times do not count. */
    private double median(String job, String engine) {
        return median(seconds, job, engine);
    }

    private double median(Map<Cell, List<Double>> runs, String job, String engine) {
        List<Double> times = runs.get(new Cell(job, engine));
        return times == null || failure(job, engine) != null ? Double.NaN : Ratio.median(times);
    }

    /** Returns Queztl's failures. */
    List<String> problems() {
        return failures(QUEZTL);
    }

    private List<String> failures(String engine) {
        List<String> lines = new ArrayList<>();
        for (Job job : jobs) {
            if (failure(job.name(), engine) instanceof String reason) {
                lines.add("%s under %s: %s".formatted(job.name(), engine, reason));
            }
        }
        return lines;
    }

    /** Returns the table of medians, the means, and the peers' failures. */
    String text() {
        List<String> peers = engines.stream().filter(name -> !name.equals(QUEZTL)).toList();
        StringBuilder text = new StringBuilder("%-22s%10s".formatted("job, seconds", QUEZTL));
        peers.forEach(peer -> text.append("%10s%10s".formatted(peer, "ratio")));
        text.append("%14s\n".formatted("/ root disk"));
        for (Job job : jobs) {
            double own = median(job.name(), QUEZTL);
            StringBuilder line = new StringBuilder("%-22s".formatted(job.name()));
            line.append(number(own, 10));
            for (String peer : peers) {
                double other = median(job.name(), peer);
                line.append(number(other, 10)).append(number(own / other, 10));
            }
            line.append(number(own / median(onRootDisk(job), QUEZTL), 14));
            text.append(line.toString().stripTrailing()).append('\n');
        }
        for (String peer : peers) {
            text.append(Ratio.summary("/ " + peer, ratios(peer)));
            failures(peer).forEach(line -> text.append(line).append('\n'));
        }
        Predicate<Job> counts =
                job -> failure(job.name(), QUEZTL) == null && failure(job.name(), PODMAN) == null;
        return text
                + phases.text(counts)
                + (coldSeconds.isEmpty() ? "" : coldText())
                + coldPhases.text(counts);
    }

    private String coldText() {
        StringBuilder text =
                new StringBuilder(
                        "\n%-22s%10s%10s%10s%10s%10s%10s\n"
                                .formatted(
                                        "cold, seconds",
                                        QUEZTL,
                                        "+ load",
                                        PODMAN,
                                        "+ load",
                                        "ratio",
                                        "/ warm"));
        Map<String, Double> toPodman = new LinkedHashMap<>();
        Map<String, Double> toWarm = new LinkedHashMap<>();
        for (String job : jobs.stream().filter(Job::isTypical).map(Job::name).toList()) {
            if (!coldSeconds.containsKey(new Cell(job, QUEZTL))) {
                continue;
            }
            double own = median(coldSeconds, job, QUEZTL);
            double load = median(loadSeconds, job, QUEZTL);
            double other = median(coldSeconds, job, PODMAN);
            double otherLoad = median(loadSeconds, job, PODMAN);
            double ratio = (own + load) / (other + otherLoad);
            double slowdown = own / median(job, QUEZTL);
            toPodman.put(job, ratio);
            toWarm.put(job, slowdown);
            text.append("%-22s".formatted(job));
            DoubleStream.of(own, load, other, otherLoad, ratio, slowdown)
                    .forEach(value -> text.append(number(value, 10)));
            text.append('\n');
        }
        toPodman.values().removeIf(each -> each.isNaN());
        toWarm.values().removeIf(each -> each.isNaN());
        return text
                + Ratio.summary("cold with the load / podman", toPodman)
                + Ratio.summary("cold without it / warm", toWarm);
    }

    /** Returns the job that does the same on the root disk; it need not exist. */
    private static String onRootDisk(Job job) {
        return job.name().equals("postgres-volume")
                ? "postgres"
                : job.name().replaceFirst("-(volume|disk)", "") + Job.ON_ROOT;
    }

    /** Returns a cell of a table; an empty one for not a number. */
    static String number(double value, int width) {
        return Double.isNaN(value)
                ? " ".repeat(width)
                : String.format(Locale.ROOT, "%" + width + ".2f", value);
    }

    private Map<String, Double> ratios(String peer) {
        Map<String, Double> ratios = new LinkedHashMap<>();
        for (Job job : jobs) {
            double ratio = median(job.name(), QUEZTL) / median(job.name(), peer);
            if (job.isTypical() && !Double.isNaN(ratio)) {
                ratios.put(job.name(), ratio);
            }
        }
        return ratios;
    }

    /** Returns the seconds of every run that counts, by job and engine. */
    Map<String, Object> figures() {
        return Map.of(
                "jobs",
                figures(seconds),
                "coldJobs",
                figures(coldSeconds),
                "loads",
                figures(loadSeconds));
    }

    private Map<String, Object> figures(Map<Cell, List<Double>> runs) {
        Map<String, Object> byJob = new LinkedHashMap<>();
        for (Job job : jobs) {
            Map<String, Object> byEngine = new LinkedHashMap<>();
            for (String engine : engines) {
                if (failure(job.name(), engine) == null
                        && runs.get(new Cell(job.name(), engine)) instanceof List<Double> all) {
                    byEngine.put(engine, all);
                }
            }
            byJob.put(job.name(), byEngine);
        }
        return byJob;
    }
}
