package io.queztl.bench;

import io.queztl.bench.Measurements.Cost;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.StringJoiner;
import java.util.function.ToDoubleFunction;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** The figures of a comparison, as a table and as JSON. */
final class Report {
    /** The guest's clock may be off by this part, and by what its coarse clock cannot show. */
    private static final double CLOCK_TOLERANCE = 0.05;

    private static final double CLOCK_SLACK_SECONDS = 0.1;

    private final List<String> boots;
    private final List<Item> items;
    private final Map<Contestant, Measurements> results;
    private final Measurements host;
    private final List<String> problems = new ArrayList<>();
    private final List<String> remarks = new ArrayList<>();

    /**
     * @param results of one contestant, or of both
     * @param host the times of the items that have run on the host
     */
    Report(
            List<String> boots,
            List<Item> items,
            Map<Contestant, Measurements> results,
            Measurements host) {
        this.host = host;
        this.boots = boots;
        this.items = items;
        this.results = results;
        for (String name : names()) {
            check(name);
        }
    }

    /** What makes the comparison worthless: items that failed, or whose results differ. */
    List<String> problems() {
        return problems;
    }

    /** Adds a problem that no item shows. */
    void problem(String text) {
        problems.add(text);
    }

    private List<String> names() {
        List<String> names = new ArrayList<>(boots);
        items.forEach(i -> names.add(i.name()));
        return names;
    }

    private void check(String name) {
        StringJoiner sums = new StringJoiner(", ");
        Set<String> all = new LinkedHashSet<>();
        results.forEach((c, m) -> {
            if (!m.failure(name).isEmpty()) {
                problems.add("%s: failed under %s: %s".formatted(name, c.label(), m.failure(name)));
            } else if (m.costs(name).isEmpty()) {
                problems.add("%s: did not end under %s".formatted(name, c.label()));
            }
            all.addAll(m.sums(name));
            sums.add(c.label() + " " + String.join(" or ", m.sums(name)));
            checkClock(name, c, m);
        });
        if (all.size() > 1) {
            problems.add("%s: results differ: %s".formatted(name, sums));
        }
    }

    private void checkClock(String name, Contestant c, Measurements m) {
        List<Double> guest = m.guestSeconds(name);
        List<Cost> host = m.costs(name);
        double off = 0;
        for (int i = 0; i < Math.min(guest.size(), host.size()); i++) {
            double wall = host.get(i).wall();
            double difference = guest.get(i) - wall;
            if (Math.abs(difference) > CLOCK_SLACK_SECONDS + CLOCK_TOLERANCE * wall
                    && Math.abs(difference) > Math.abs(off)) {
                off = difference;
            }
        }
        if (off != 0) {
            remarks.add(
                    "%s: the guest's clock under %s is off by %+.2f s"
                            .formatted(name, c.label(), off));
        }
    }

    private @Nullable Ratio ratio(String name, ToDoubleFunction<Cost> what) {
        Measurements ours = results.get(Contestant.QUEZTL);
        Measurements peer = results.get(Contestant.TCG);
        if (ours == null || peer == null) {
            return null;
        }
        List<Double> a = values(peer, name, what);
        List<Double> b = values(ours, name, what);
        return a.isEmpty() || b.isEmpty() ? null : Ratio.of(a, b);
    }

    /** Queztl's wall time divided by the host's. */
    private @Nullable Ratio slowdown(String name) {
        Measurements ours = results.get(Contestant.QUEZTL);
        if (ours == null
                || ours.costs(name).isEmpty()
                || host.costs(name).isEmpty()
                || !host.failure(name).isEmpty()) {
            return null;
        }
        return Ratio.of(values(ours, name, Cost::wall), values(host, name, Cost::wall));
    }

    private Map<String, Double> slowdowns(Set<Item.Group> groups) {
        Map<String, Double> ratios = new LinkedHashMap<>();
        for (Item item : items) {
            Ratio r = slowdown(item.name());
            if (r != null && groups.contains(item.group())) {
                ratios.put(item.name(), r.value());
            }
        }
        return ratios;
    }

    private static List<Double> values(Measurements m, String name, ToDoubleFunction<Cost> what) {
        return m.costs(name).stream().map(what::applyAsDouble).toList();
    }

    /**
     * Ratios of the items that count for a mean: those of 32-bit code, or all others, with the
     * first kind of boot only.
     */
    private Map<String, Double> ratios(ToDoubleFunction<Cost> what, boolean code32) {
        Map<String, Double> ratios = new LinkedHashMap<>();
        for (String name : names()) {
            Ratio r = ratio(name, what);
            if (r != null
                    && !name.equals(Suite.BOOT_COMPRESSED)
                    && !name.equals(Suite.BOOT_OWN)
                    && isIn(Item.Group.I386, name) == code32) {
                ratios.put(name, r.value());
            }
        }
        return ratios;
    }

    private boolean isIn(Item.Group group, String name) {
        return items.stream().anyMatch(i -> i.name().equals(name) && i.group() == group);
    }

    /** The table, the means and what is wrong. */
    String text() {
        StringBuilder out = new StringBuilder();
        out.append(
                format(
                        "%-22s %8s %8s %7s %15s   %8s %8s %7s   %8s %7s%n",
                        "", "wall s", "wall s", "wall", "", "CPU s", "CPU s", "CPU", "wall s",
                        "queztl"));
        out.append(
                format(
                        "%-22s %8s %8s %7s %15s   %8s %8s %7s   %8s %7s%n",
                        "item",
                        "tcg",
                        "queztl",
                        "ratio",
                        "low-high",
                        "tcg",
                        "queztl",
                        "ratio",
                        "host",
                        "/host"));
        for (String name : names()) {
            Ratio wall = ratio(name, Cost::wall);
            Ratio cpu = ratio(name, Cost::cpu);
            List<Double> onHost = values(host, name, Cost::wall);
            Ratio slowdown = slowdown(name);
            out.append(
                    format(
                            "%-22s %8s %8s %7s %15s   %8s %8s %7s   %8s %7s%n",
                            name,
                            median(Contestant.TCG, name, Cost::wall),
                            median(Contestant.QUEZTL, name, Cost::wall),
                            wall == null ? "-" : format("%.2f", wall.value()),
                            wall == null ? "" : format("%.2f-%.2f", wall.low(), wall.high()),
                            median(Contestant.TCG, name, Cost::cpu),
                            median(Contestant.QUEZTL, name, Cost::cpu),
                            cpu == null ? "-" : format("%.2f", cpu.value()),
                            onHost.isEmpty() ? "-" : format("%.3f", Ratio.median(onHost)),
                            slowdown == null ? "-" : format("%.2f", slowdown.value())));
        }
        if (results.size() > 1) {
            out.append(format("%nTime of TCG / time of Queztl, above 1 Queztl is faster:%n"));
            summary(out, "wall", ratios(Cost::wall, false));
            summary(out, "CPU", ratios(Cost::cpu, false));
            summary(out, "32-bit code, wall", ratios(Cost::wall, true));
            summary(out, "32-bit code, CPU", ratios(Cost::cpu, true));
        }
        out.append(
                Ratio.summary(
                        "queztl/host, CPU-bound:",
                        slowdowns(
                                EnumSet.of(
                                        Item.Group.INTEGER,
                                        Item.Group.FLOATING_POINT,
                                        Item.Group.TOOLS))));
        out.append(Ratio.summary("queztl/host, system:", slowdowns(EnumSet.of(Item.Group.SYSTEM))));
        List<Item> printing =
                items.stream()
                        .filter(i ->
                                results.values().stream()
                                        .anyMatch(m -> !m.sums(i.name()).isEmpty()))
                        .toList();
        if (!printing.isEmpty()) {
            out.append(format("%nChecksums of the results:%n"));
        }
        for (Item item : printing) {
            String sums =
                    results.entrySet().stream()
                            .map(e ->
                                    e.getKey().label()
                                            + " "
                                            + String.join(" or ", e.getValue().sums(item.name())))
                            .collect(Collectors.joining("  "));
            out.append(format("%-22s %s%n", item.name(), sums));
        }
        remarks.forEach(r -> out.append(format("remark: %s%n", r)));
        problems.forEach(p -> out.append(format("PROBLEM: %s%n", p)));
        return out.toString();
    }

    private void summary(StringBuilder out, String what, Map<String, Double> ratios) {
        if (ratios.isEmpty()) {
            return;
        }
        List<Double> floating =
                ratios.entrySet().stream()
                        .filter(e -> isIn(Item.Group.FLOATING_POINT, e.getKey()))
                        .map(Map.Entry::getValue)
                        .toList();
        Map.Entry<String, Double> worst =
                ratios.entrySet().stream().min(Map.Entry.comparingByValue()).orElseThrow();
        out.append(
                format(
                        "%-5s geometric mean %.2f over %d items, worst %s %.2f%s%n",
                        what,
                        Ratio.geometricMean(ratios.values()),
                        ratios.size(),
                        worst.getKey(),
                        worst.getValue(),
                        floating.isEmpty()
                                ? ""
                                : format(", floating point %.2f", Ratio.geometricMean(floating))));
    }

    private String median(Contestant c, String name, ToDoubleFunction<Cost> what) {
        Measurements m = results.get(c);
        if (m == null || m.costs(name).isEmpty()) {
            return "-";
        }
        return format("%.2f", Ratio.median(values(m, name, what)));
    }

    /** Every figure, for JSON: seconds of each run, and ratios of the medians. */
    Map<String, Object> figures() {
        List<Map<String, Object>> rows = new ArrayList<>();
        for (String name : names()) {
            Map<String, Object> row = new LinkedHashMap<>();
            row.put("item", name);
            results.forEach((c, m) -> {
                Map<String, Object> figures = new LinkedHashMap<>();
                figures.put("wall", values(m, name, Cost::wall));
                figures.put("cpu", values(m, name, Cost::cpu));
                figures.put("guest", m.guestSeconds(name));
                figures.put("sums", m.sums(name));
                row.put(c.label(), figures);
            });
            if (!host.costs(name).isEmpty()) {
                row.put(Platform.HOST.label(), Map.of("wall", values(host, name, Cost::wall)));
            }
            Ratio wall = ratio(name, Cost::wall);
            Ratio cpu = ratio(name, Cost::cpu);
            if (wall != null && cpu != null) {
                row.put("wallRatio", wall.value());
                row.put("cpuRatio", cpu.value());
            }
            rows.add(row);
        }
        Map<String, Object> all = new LinkedHashMap<>();
        all.put("problems", problems);
        all.put("items", rows);
        return all;
    }

    /** With a decimal point wherever the user lives. */
    private static String format(String format, Object... arguments) {
        return String.format(Locale.ROOT, format, arguments);
    }
}
