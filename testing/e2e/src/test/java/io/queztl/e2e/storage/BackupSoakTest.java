package io.queztl.e2e.storage;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.api.backup.BackupInfo;
import io.queztl.api.backup.BackupPlace;
import io.queztl.e2e.daemon.RunningDaemon;
import io.queztl.linux.DurableFiles;
import io.queztl.testkit.LongTest;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

/** Backups of a busy database, and of much data. */
@LongTest
class BackupSoakTest extends BackupFixture {
    private long query(String sql) throws IOException {
        return Long.parseLong(shell("db", "psql -Atc '%s'".formatted(sql)));
    }

    private void awaitServer() {
        await("PostgreSQL").until(() -> shell("db", "pg_isready || true").contains("accepting"));
    }

    @Test
    void postgresUnderLoad_hasEveryConfirmedTransactionOnANewHost() throws Exception {
        List<String> places = List.of(place, startS3());
        // The tables are on a disk volume, and the log of transactions on a folder volume.
        node.volumes().create("data", Map.of());
        node.volumes().createDisk("tables", Map.of(), 1L << 30);
        host.done(
                "run",
                "-d",
                "--name",
                "db",
                "-m",
                "512M",
                "-v",
                "data:/data",
                "-v",
                "tables:/tables",
                PostgresImage.store(home),
                "sh",
                "-c",
                PostgresImage.SERVER);
        awaitServer();
        shell(
                "db",
                "chown postgres /tables && psql -c \"CREATE TABLESPACE t LOCATION '/tables'\" && pgbench -i --tablespace t");
        shell("db", "pgbench -n -c 2 -R 100 -T 9999 >/dev/null 2>&1 &");
        String count = "SELECT count(*) FROM pgbench_history";
        Map<String, Long> confirmed = new HashMap<>();
        for (String each : places) {
            queztl("backup create db --to %s", each);
            confirmed.put(each, query(count));
            queztl("backup create db --to %s", each);
            assertThat(query(count)).isGreaterThan(confirmed.get(each));
            System.out.println(queztl("backup ls --from %s", each));
        }
        for (String each : places) {
            replaceHost();
            assertThat(queztl("backup prune --keep-last 1 --from %s", each)).startsWith("db-");
            queztl("backup restore %s --from %s", queztl("backup ls -q --from %s", each), each);
            queztl("start db");
            awaitServer();
            System.out.printf(
                    "%d transactions were confirmed, %d restored%n",
                    confirmed.get(each), query(count));
            assertThat(query(count)).isPositive().isGreaterThanOrEqualTo(confirmed.get(each));
            assertThat(query("SELECT sum(abalance) FROM pgbench_accounts"))
                    .isEqualTo(query("SELECT sum(delta) FROM pgbench_history"));
        }
    }

    private static long mebibytes(long pid, String field) throws IOException {
        return Long.parseLong(
                        Files.readString(Path.of("/proc/" + pid + "/status"))
                                .replaceFirst("(?s).*" + field + ":\\s*(\\d+).*", "$1"))
                >> 10;
    }

    /** Takes a backup, and prints its time and by how much it has raised the processes' memory. */
    private BackupInfo measured(List<Long> processes) throws Exception {
        long memory = 0;
        for (long pid : processes) {
            Files.writeString(Path.of("/proc/" + pid + "/clear_refs"), "5"); // resets the peak
            memory -= mebibytes(pid, "VmRSS");
        }
        long start = System.nanoTime();
        queztl("backup create db --to %s", place);
        long millis = (System.nanoTime() - start) / 1_000_000;
        for (long pid : processes) {
            memory += mebibytes(pid, "VmHWM");
        }
        BackupInfo backup = node.backups().list(BackupPlace.parse(place, home)).getLast();
        System.out.printf(
                "%d MiB stored in %d ms, with %d MiB more memory%n",
                backup.addedBytes() >> 20, millis, memory);
        assertThat(memory).isLessThan(256);
        return backup;
    }

    @Test
    void onePercentOf4GiB_storesUnderThreePercent() throws Exception {
        Path disk = folder.resolve("disk.raw");
        try (OutputStream out = Files.newOutputStream(disk)) {
            SplittableRandom random = new SplittableRandom(1);
            byte[] block = new byte[1 << 20];
            for (int i = 0; i < 4096; i++) {
                random.nextBytes(block);
                out.write(block);
            }
        }
        DurableFiles.sync(disk);
        queztl("run -d --name db -m 160M --disk %s %s sleep 9999", disk, smallImage());
        List<Long> processes =
                List.of(
                        RunningDaemon.start(host).process().pid(),
                        Objects.requireNonNull(node.get("db").pid()));
        BackupInfo first = measured(processes);
        shell(
                "db",
                "for i in $(busybox seq 0 100 65535); do busybox dd if=/dev/urandom of=/dev/vdb bs=64k seek=$i count=1 conv=fsync 2>/dev/null || exit; done");
        BackupInfo second = measured(processes);
        assertThat(second.addedBytes()).isBetween(40L << 20, first.addedBytes() * 3 / 100);
        queztl("backup restore %s --from %s --name copy", second.name(), place);
        assertThat(
                        Files.mismatch(
                                disk,
                                node.store().get("copy").folder().resolve("attached/disk0.raw")))
                .isEqualTo(-1);
    }
}
