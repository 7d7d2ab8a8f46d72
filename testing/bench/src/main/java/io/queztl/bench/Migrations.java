package io.queztl.bench;

import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.function.ToDoubleFunction;
import java.util.stream.Stream;

/**
 * {@code --migrate}: live migrations over loopback. The guest has filled half of its memory with
 * random data and echoes UDP datagrams; a busy one also rewrites {@value #BUSY_MIB} MiB without a
 * break.
 */
final class Migrations {
    private static final int BUSY_MIB = 32;
    private static final Duration LIMIT = Duration.ofMinutes(5);

    /** How many replies, about one a millisecond, are awaited before and after a migration. */
    private static final int SETTLING_REPLIES = 2000;

    private Migrations() {}

    /** A guest to measure. */
    record Case(int memoryMib, boolean busy) {
        String name() {
            return "%s-%dm".formatted(busy ? "busy" : "idle", memoryMib);
        }

        String append() {
            return "quiet filled=%d busy=%d".formatted(memoryMib / 2, busy ? BUSY_MIB : 0);
        }
    }

    private record Sample(MigratingGuest.Figures figures, double pauseMillis) {}

    static List<Case> selected(Options options) {
        return Stream.of(
                        new Case(512, false),
                        new Case(512, true),
                        new Case(4096, false),
                        new Case(4096, true))
                .filter(each -> options.only().matcher(each.name()).find())
                .toList();
    }

    /** Prints a line of medians for each case and monitor. */
    static void run(Machine machine, Path folder, Options options, PrintStream out)
            throws IOException, InterruptedException {
        out.printf(
                "%-11s %-9s %9s %12s %9s %13s %9s%n",
                "guest",
                "monitor",
                "total s",
                "downtime ms",
                "pause ms",
                "worst pause",
                "sent MiB");
        for (Case each : selected(options)) {
            if (options.queztl()) {
                try (EchoClient client = new EchoClient();
                        QueztlMigration guest = new QueztlMigration(folder)) {
                    guest.start(machine, each.memoryMib(), each.append(), client);
                    print(out, each, "queztl", measure(guest, client, options, out));
                }
            }
            if (options.peer() && Tool.exists(Contestant.QEMU)) {
                for (boolean tls : List.of(true, false)) {
                    try (EchoClient client = new EchoClient();
                            QemuMigration guest =
                                    new QemuMigration(
                                            folder,
                                            tls,
                                            client,
                                            machine,
                                            each.memoryMib(),
                                            each.append())) {
                        guest.start();
                        print(
                                out,
                                each,
                                tls ? "tcg, TLS" : "tcg",
                                measure(guest, client, options, out));
                    }
                }
            }
        }
    }

    private static List<Sample> measure(
            MigratingGuest guest, EchoClient client, Options options, PrintStream out)
            throws IOException, InterruptedException {
        List<Sample> samples = new ArrayList<>();
        for (int i = 0; i < options.repeats(); i++) {
            client.awaitReplies(SETTLING_REPLIES, LIMIT);
            client.takeLongestPause();
            MigratingGuest.Figures figures = guest.migrate();
            client.awaitReplies(SETTLING_REPLIES, LIMIT);
            samples.add(new Sample(figures, client.takeLongestPause()));
            if (options.verbose()) {
                out.println(samples.getLast());
            }
        }
        return samples;
    }

    private static void print(PrintStream out, Case guest, String monitor, List<Sample> samples) {
        out.printf(
                Locale.ROOT,
                "%-11s %-9s %9.2f %12.1f %9.1f %13.1f %9.0f%n",
                guest.name(),
                monitor,
                median(samples, each -> each.figures().totalMillis() / 1e3),
                median(samples, each -> each.figures().downtimeMillis()),
                median(samples, Sample::pauseMillis),
                samples.stream().mapToDouble(Sample::pauseMillis).max().orElseThrow(),
                median(samples, each -> each.figures().sentBytes() / (double) (1 << 20)));
    }

    private static double median(List<Sample> samples, ToDoubleFunction<Sample> figure) {
        double[] sorted = samples.stream().mapToDouble(figure).sorted().toArray();
        return (sorted[sorted.length / 2] + sorted[(sorted.length - 1) / 2]) / 2;
    }
}
