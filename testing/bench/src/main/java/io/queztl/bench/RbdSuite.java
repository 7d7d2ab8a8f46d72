package io.queztl.bench;

import io.queztl.images.disk.Ceph;
import io.queztl.images.disk.DiskImage;
import io.queztl.images.disk.RbdName;
import io.queztl.testkit.TestCeph;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/**
 * The items of {@code --rbd}: fio on an image in a Ceph that runs on this host. Neither monitor
 * uses librbd's cache, so that a completed write is durable under both.
 */
final class RbdSuite {
    private static final String NAME = "rbd";

    static final List<Item> ITEMS =
            List.of(
                    IoSuite.fio(NAME, "randread", 1, "4k", 24 << 10),
                    IoSuite.fio(NAME, "randwrite", 1, "4k", 24 << 10),
                    IoSuite.fio(NAME, "randread", 32, "4k", 48 << 10),
                    IoSuite.fio(NAME, "randwrite", 32, "4k", 48 << 10),
                    IoSuite.fio(NAME, "read", 4, "1m", 1 << 20),
                    IoSuite.fio(NAME, "write", 4, "1m", 1 << 20));

    private RbdSuite() {}

    /** Starts Ceph, which ends with this process, and makes the disk. */
    static List<Machine.Disk> makeDisks(Path folder) throws IOException, InterruptedException {
        if (!Tool.exists("ceph-osd")) {
            throw new IOException("--rbd needs Ceph; 'scripts/deps.sh --all' installs it");
        }
        TestCeph server = TestCeph.start(folder.resolve("ceph"));
        RbdName name = RbdName.parse(server.location("bench"));
        Ceph ceph = new Ceph(server.environment());
        ceph.create(name, IoSuite.DISK_BYTES);
        try (DiskImage image = ceph.open(name, false)) {
            IoSuite.fill(image);
        }
        return List.of(new Machine.Disk(name.toString(), NAME));
    }

    /** Returns the median of each item as a time per request, or as a throughput. */
    static String rates(List<Item> items, Map<Contestant, Measurements> results, boolean quick) {
        StringBuilder text = new StringBuilder("\n");
        for (Item item : items) {
            text.append("%-22s".formatted(item.name()));
            results.forEach((contestant, measured) -> {
                double[] seconds =
                        measured.costs(item.name()).stream()
                                .mapToDouble(Measurements.Cost::wall)
                                .sorted()
                                .toArray();
                if (seconds.length > 0) {
                    double perKibibyte = seconds[seconds.length / 2] / item.amount(quick);
                    boolean small = item.name().contains("-4k-");
                    text.append(
                            String.format(
                                    Locale.ROOT,
                                    " %8s %6.0f %s",
                                    contestant.label(),
                                    small ? 4e6 * perKibibyte : 1 / (1024 * perKibibyte),
                                    small ? "us/request" : "MiB/s     "));
                }
            });
            text.append('\n');
        }
        return text.toString();
    }
}
