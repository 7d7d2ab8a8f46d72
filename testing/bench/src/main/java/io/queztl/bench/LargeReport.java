package io.queztl.bench;

import io.queztl.bench.Measurements.Cost;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.ToDoubleFunction;
import org.jspecify.annotations.Nullable;

/**
 * The figures of the large programs, as a table and for JSON. A time counts only if every repeat
 * ended with the host's result.
 */
final class LargeReport {
    /** A column of ratios: the time on one platform divided by that on another. */
    private record Quotient(Platform dividend, Platform divisor) {
        String label() {
            return dividend.label() + "/" + divisor.label();
        }
    }

    private static final Quotient SPEEDUP = new Quotient(Platform.TCG, Platform.QUEZTL);

    private static final List<Quotient> QUOTIENTS =
            List.of(
                    SPEEDUP,
                    new Quotient(Platform.QUEZTL, Platform.HOST),
                    new Quotient(Platform.GVISOR, Platform.HOST),
                    new Quotient(Platform.TCG, Platform.HOST));

    private final List<LargeItem> items;
    private final Map<Platform, Measurements> results;
    private final int repeats;
    private final List<String> remarks;
    private final List<String> problems = new ArrayList<>();

    /**
     * @param results of the host, and of any other platforms
     * @param remarks lines to print below the table
     */
    LargeReport(
            List<LargeItem> items,
            Map<Platform, Measurements> results,
            int repeats,
            List<String> remarks) {
        this.items = items;
        this.results = results;
        this.repeats = repeats;
        this.remarks = new ArrayList<>(remarks);
        for (LargeItem item : items) {
            for (Platform platform : results.keySet()) {
                String fault = fault(item, platform);
                if (!fault.isEmpty()) {
                    boolean peer = platform == Platform.TCG || platform == Platform.GVISOR;
                    (peer ? this.remarks : problems)
                            .add("%s on %s: %s".formatted(item.name(), platform.label(), fault));
                }
            }
        }
    }

    /** What went wrong on the host or under Queztl. A peer's failure is only remarked. */
    List<String> problems() {
        return problems;
    }

    /** Why an item's times do not count; empty if they do. */
    private String fault(LargeItem item, Platform platform) {
        Measurements m = results.get(platform);
        if (m == null) {
            return "not run";
        }
        if (!m.failure(item.name()).isEmpty()) {
            return "failed with " + m.failure(item.name());
        }
        Set<String> sums = m.sums(item.name());
        if (m.costs(item.name()).size() < repeats || sums.isEmpty()) {
            return "did not end";
        }
        Set<String> expected = Objects.requireNonNull(results.get(Platform.HOST)).sums(item.name());
        if (sums.size() > 1) {
            return "results differ between repeats: " + sums;
        }
        return sums.equals(expected)
                ? ""
                : "result %s differs from the host's %s".formatted(sums, expected);
    }

    private List<Double> seconds(LargeItem item, Platform platform, ToDoubleFunction<Cost> what) {
        Measurements m = results.get(platform);
        return m == null || !fault(item, platform).isEmpty()
                ? List.of()
                : m.costs(item.name()).stream().map(what::applyAsDouble).toList();
    }

    private @Nullable Ratio ratio(LargeItem item, Quotient quotient) {
        List<Double> a = seconds(item, quotient.dividend(), Cost::wall);
        List<Double> b = seconds(item, quotient.divisor(), Cost::wall);
        return a.isEmpty() || b.isEmpty() ? null : Ratio.of(a, b);
    }

    /** Returns the ratios of the real programs that ran on both platforms, by name. */
    private Map<String, Double> ratios(Quotient quotient) {
        Map<String, Double> ratios = new LinkedHashMap<>();
        for (LargeItem item : items) {
            Ratio ratio = ratio(item, quotient);
            if (ratio != null && item.isProgram()) {
                ratios.put(item.name(), ratio.value());
            }
        }
        return ratios;
    }

    /** The table, the means and what is wrong. */
    String text() {
        StringBuilder out =
                new StringBuilder("\nLarge programs from a cold start, wall seconds:\n");
        out.append(format("%-15s", "item"));
        for (Platform platform : Platform.values()) {
            out.append(format("%8s", platform.label()));
        }
        out.append(format("%8s", "its CPU"));
        QUOTIENTS.forEach(q -> out.append(format("%12s", q.label())));
        out.append(format("  %s low-high%n", SPEEDUP.label()));
        items.forEach(item -> out.append(row(item)));
        out.append('\n');
        QUOTIENTS.forEach(q -> out.append(Ratio.summary(q.label(), ratios(q))));
        remarks.forEach(r -> out.append(format("remark: %s%n", r)));
        problems.forEach(p -> out.append(format("PROBLEM: %s%n", p)));
        return out.toString();
    }

    private String row(LargeItem item) {
        StringBuilder row = new StringBuilder(format("%-15s", item.name()));
        for (Platform platform : Platform.values()) {
            row.append(median(seconds(item, platform, Cost::wall)));
        }
        row.append(median(seconds(item, Platform.QUEZTL, Cost::cpu)));
        for (Quotient quotient : QUOTIENTS) {
            Ratio ratio = ratio(item, quotient);
            row.append(format("%12s", ratio == null ? "-" : format("%.2f", ratio.value())));
        }
        Ratio speedup = ratio(item, SPEEDUP);
        if (speedup != null) {
            row.append(format("  %.2f-%.2f", speedup.low(), speedup.high()));
        }
        return row.append('\n').toString();
    }

    private static String median(List<Double> seconds) {
        return format("%8s", seconds.isEmpty() ? "-" : format("%.2f", Ratio.median(seconds)));
    }

    /** Every figure: the seconds of each run, and the means. */
    Map<String, Object> figures() {
        List<Map<String, Object>> rows = new ArrayList<>();
        for (LargeItem item : items) {
            Map<String, Object> row = new LinkedHashMap<>();
            row.put("item", item.name());
            for (Platform platform : results.keySet()) {
                Map<String, Object> figures = new LinkedHashMap<>();
                figures.put("wall", seconds(item, platform, Cost::wall));
                if (platform == Platform.TCG || platform == Platform.QUEZTL) {
                    figures.put("cpu", seconds(item, platform, Cost::cpu));
                }
                row.put(platform.label(), figures);
            }
            rows.add(row);
        }
        Map<String, Object> means = new LinkedHashMap<>();
        for (Quotient quotient : QUOTIENTS) {
            Collection<Double> ratios = ratios(quotient).values();
            if (!ratios.isEmpty()) {
                means.put(quotient.label(), Ratio.geometricMean(ratios));
            }
        }
        Map<String, Object> all = new LinkedHashMap<>();
        all.put("problems", problems);
        all.put("remarks", remarks);
        all.put("means", means);
        all.put("items", rows);
        return all;
    }

    private static String format(String format, Object... arguments) {
        return String.format(Locale.ROOT, format, arguments);
    }
}
