package io.queztl.bench;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;

/** The times of the test suites' parts: a server's start, and each kind of its clients' work. */
final class PhaseReport {
    private static final String START = "start";

    private record Phase(Job job, String name) {}

    private final String title;

    /** The seconds of each run, by engine. */
    private final Map<Phase, Map<String, List<Double>>> runs = new LinkedHashMap<>();

    PhaseReport(String title) {
        this.title = title;
    }

    void add(Job job, String engine, Map<String, Double> seconds) {
        seconds.forEach((name, time) ->
                runs.computeIfAbsent(new Phase(job, name), _ -> new HashMap<>())
                        .computeIfAbsent(engine, _ -> new ArrayList<>())
                        .add(time));
    }

    /** Returns the table of medians and the means, for the jobs whose results were right. */
    String text(Predicate<Job> counts) {
        if (runs.isEmpty()) {
            return "";
        }
        StringBuilder text =
                new StringBuilder(
                        "\n%-36s%10s%10s%10s\n"
                                .formatted(
                                        title + " suites, seconds",
                                        JobReport.QUEZTL,
                                        JobReport.PODMAN,
                                        "ratio"));
        Map<String, Double> starts = new LinkedHashMap<>();
        Map<String, Double> clients = new LinkedHashMap<>();
        runs.forEach((phase, engines) -> {
            if (!counts.test(phase.job)) {
                return;
            }
            String label = phase.job.name() + " " + phase.name;
            double own = median(engines, JobReport.QUEZTL);
            double other = median(engines, JobReport.PODMAN);
            text.append("%-36s".formatted(label));
            List.of(own, other, own / other)
                    .forEach(each -> text.append(JobReport.number(each, 10)));
            text.append('\n');
            if (phase.job.isTypical() && !Double.isNaN(own / other)) {
                (phase.name.equals(START) ? starts : clients).put(label, own / other);
            }
        });
        return text
                + Ratio.summary("first answer / podman", starts)
                + Ratio.summary("clients / podman", clients);
    }

    private static double median(Map<String, List<Double>> engines, String engine) {
        return engines.get(engine) instanceof List<Double> times ? Ratio.median(times) : Double.NaN;
    }
}
