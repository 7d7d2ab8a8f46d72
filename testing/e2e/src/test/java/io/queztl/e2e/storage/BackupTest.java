package io.queztl.e2e.storage;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.queztl.api.StopOptions;
import io.queztl.api.backup.BackupInfo;
import io.queztl.api.backup.BackupPlace;
import io.queztl.api.backup.Retention;
import io.queztl.api.resource.NetworkRequest;
import io.queztl.api.spec.VolumePaths;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.FileTrees;
import io.queztl.e2e.daemon.Api;
import io.queztl.e2e.daemon.RunningDaemon;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.Tool;
import io.queztl.guests.stock.StockGuest;
import io.queztl.store.backup.Storages;
import io.queztl.store.backup.StoredSchedule;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmFile;
import io.queztl.testkit.LongTest;
import io.queztl.testkit.Prerequisites;
import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Backups of a node that is in no cluster. */
class BackupTest extends BackupFixture {
    private static final String FILES = "/log /disk/log /folder/log";

    /** Appends each number to the root disk and to both volumes, and never syncs. */
    private static final String COUNT =
            "(i=0; while :; do i=$((i+1)); for f in %s; do echo $i >>$f; done; sleep 0.05; done) >/dev/null 2>&1 &"
                    .formatted(FILES);

    private List<Integer> counts(String vm) throws IOException {
        return shell(
                        vm,
                        "for f in %s; do cat $f 2>/dev/null | busybox wc -l; done".formatted(FILES))
                .lines()
                .map(Integer::valueOf)
                .toList();
    }

    private BackupInfo backUp(String where) throws InterruptedException {
        return node.backups()
                .create("db", BackupPlace.parse(where, home), false, System.err::println);
    }

    private void killDaemonAt(String step, String... command) throws Exception {
        Path hold = Files.createFile(folder.resolve("steps").resolve(step));
        Path reached = hold.resolveSibling(step + ".reached");
        Path errors = folder.resolve(step + ".log");
        Process client =
                host.builder(command)
                        .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                        .redirectError(errors.toFile())
                        .start();
        await("the step").until(() -> Files.exists(reached) || !client.isAlive());
        ProcessHandle.of(Long.parseLong(Files.readString(reached))).orElseThrow().destroyForcibly();
        assertThat(client.waitFor()).isEqualTo(ErrorCode.UNAVAILABLE.exitStatus());
        assertThat(errors).content().contains("queztl: ", "daemon");
        Files.delete(hold);
    }

    @Test
    @LongTest
    void persistentDisk_isRestoredBesideTheOriginal() throws Exception {
        host.done(
                "run",
                "-d",
                "--name",
                "db",
                "--persist",
                "work",
                "--exec",
                "echo run >>/runs; busybox wc -l /runs",
                smallImage());
        assertThat(queztl("wait db")).isEqualTo("0");
        backUp(place);

        queztl("backup restore db --name copy --from %s", place);
        for (String vm : List.of("copy", "db")) {
            queztl("start %s", vm);
            assertThat(queztl("wait %s", vm)).isEqualTo("0");
            assertThat(queztl("logs %s", vm)).endsWith("2 /runs");
        }
    }

    @Test
    void lostHost_isRestoredFromAFolderAndFromS3() throws Exception {
        String s3 = startS3();
        Storages.of(home, InstantSource.system()).create(BackupPlace.parse(s3, home), () -> {});
        useQuickKey(folder.resolve("s3/bucket"));
        node.volumes().createDisk("disk", Map.of("k", "v"), 32 << 20);
        node.volumes().create("folder", Map.of());
        node.networks().create(NetworkRequest.named("shop"));
        queztl(
                "run -d --name db -m 160M --network shop -v disk:/disk -v folder:/folder %s sleep 9999",
                smallImage());
        shell("db", COUNT);
        assertThat(queztl("backup create db --to %s", place)).matches("db-[-0-9]+");

        killDaemonAt("backup-frozen", "backup", "create", "db", "--to", place);
        int atKill = counts("db").getFirst();
        await("more writes").until(() -> counts("db").getLast() > atKill + 1);

        int written = counts("db").getLast();
        assertThat(queztl("backup ls -q --from %s", place)).hasLineCount(1);
        BackupInfo second = backUp(place);
        assertThat(second.state()).isEqualTo("frozen");
        assertThat(second.addedBytes()).isLessThan(second.bytes() / 10);
        assertThat(queztl("backup prune --from %s --keep-last 1", place)).hasLineCount(1);
        shell("db", "busybox sync");
        node.stop("db", StopOptions.FORCE);
        BackupInfo stopped = backUp(s3);
        assertThat(stopped.state()).isEqualTo("stopped");

        replaceHost();
        assertThat(queztl("backup files db /disk --from %s", s3)).contains("/disk/log");
        assertThat(queztl("backup files db /bin --from %s", place)).contains("/bin/busybox");
        for (String file : FILES.split(" ", -1)) {
            Path copy = folder.resolve("extracted" + file.replace('/', '-'));
            queztl("backup extract db %s %s --from %s", file, copy, place);
            assertThat(copy).content().startsWith("1\n2\n").contains("\n" + written + "\n");
        }
        host.refused(11, "has no /nothing", "backup", "extract", "db", "/nothing", "--from", place);
        assertThat(queztl("backup restore %s --from %s", second.name(), place)).isEqualTo("db");
        assertThat(node.get("db").active()).isFalse();
        assertThat(node.volumes().get("disk").labels()).containsEntry("k", "v");
        assertThat(StockGuest.cachedFiles(CacheFolder.of(home), StockGuest.Flavour.CLOUD))
                .isNotEmpty();
        queztl("start db");
        List<Integer> counts = counts("db");
        assertThat(counts).allMatch(count -> count >= written);
        assertThat(counts.getFirst() - counts.getLast())
                .as("all of one instant: %s", counts)
                .isBetween(0, 1);

        host.refused(12, "--name", "backup", "restore", second.name(), "--from", place);
        assertThat(
                        host.run(
                                        "backup",
                                        "restore",
                                        stopped.name(),
                                        "--from",
                                        s3,
                                        "--name",
                                        "copy")
                                .err())
                .contains("'disk-restored-1'", "'folder-restored-1'");
        queztl("start copy");
        assertThat(counts("copy")).allMatch(count -> count >= counts.getFirst());
        assertThat(counts("db")).isEqualTo(counts);
    }

    @Test
    void version1_isRestored_andFailuresAreNamed() throws Exception {
        Tool.run("tar", "-xf", "fixtures/backup-1.tar.gz", "-C", folder.toString());
        Api api = RunningDaemon.start(host).api();
        String body = "{\"place\":\"" + place + "\"%s}";
        String name = api.done("GET", "/v1/backups?place=" + place).get(1).path("name").asString();
        String restore = "/v1/backups/" + name + "/restore?wait=600";
        api.done("POST", restore, body.formatted(""));
        StoredVm vm = node.store().get("db");
        Path disk = vm.folder().resolve("attached/disk1.raw");
        assertThat(disk).content().startsWith("second").hasSize(1 << 20);
        assertThat(vm.folder().resolve("attached/kernel")).hasContent("kernel");
        assertThat(VolumePaths.folder(home, "files").resolve("link"))
                .isSymbolicLink()
                .hasContent("text");
        assertThat(node.networks().get("shop").subnet()).isEqualTo("10.1.2.0/24");
        assertThat(
                        VmFile.read(folder.resolve(StoredSchedule.FILE), StoredSchedule.class)
                                .schedule()
                                .keep())
                .isEqualTo(new Retention(2, 7, 0, 0));

        api.refused(400, "GET", "/v1/backups?place=relative", null);
        api.refused(
                400,
                "POST",
                "/v1/backups/prune",
                body.formatted(",\"keep\":{\"last\":1,\"dayly\":7}"));
        api.refused(404, "DELETE", "/v1/backups/other?wait=600&place=" + place, null);
        api.done(
                "PUT",
                "/v1/vms/db/backup-schedule",
                body.formatted(",\"everySeconds\":3600,\"keep\":{\"last\":1}"));
        await("a scheduled backup")
                .until(() -> api.done("GET", "/v1/backup-schedules").get(0).has("succeeded"));
        assertThat(api.ask("GET", "/metrics", null, Map.of()).body())
                .containsPattern("queztl_backup_failed\\{.*vm=\"db\"} 0")
                .containsPattern("queztl_backup_newest_age_seconds\\{.*vm=\"db\"} \\d");
        api.done(
                "PUT",
                "/v1/vms/db/backup-schedule",
                body.formatted(",\"everySeconds\":60,\"keep\":{\"daily\":7}"));
        assertThat(node.backups().schedules(false).getFirst().keep())
                .isEqualTo(new Retention(1, 7, 0, 0));
        await("a scheduled backup")
                .until(() -> api.done("GET", "/v1/backup-schedules").get(0).has("succeeded"));
        api.checkSchema("BackupSchedule", api.done("GET", "/v1/backup-schedules").get(0));
        api.done("DELETE", "/v1/vms/db/backup-schedule");

        String files = "/v1/backups/db/%s?source=files&place=" + place;
        api.checkSchema("BackupFile", api.done("GET", files.formatted("files")).get(0));
        assertThat(api.ask("GET", files.formatted("archive"), null, Map.of()).body())
                .contains("files/link", "text");
        String protection = "/v1/backups/" + name + "/protection?place=" + place;
        api.done("PUT", protection);
        host.refused(12, "is protected", "backup", "rm", name, "--from", place);
        api.done("DELETE", protection);

        try (DirectoryStream<Path> packs = Files.newDirectoryStream(Path.of(place), "*.pack")) {
            for (Path pack : packs) {
                Files.writeString(
                        pack,
                        Files.readString(pack, StandardCharsets.ISO_8859_1)
                                .replace("second", "recond"),
                        StandardCharsets.ISO_8859_1);
            }
        }
        host.refused(
                9, "wrong checksum", "backup", "restore", name, "--from", place, "--name", "copy");
        assertThat(node.list(true)).hasSize(1);
        assertThat(node.volumes().list()).hasSize(1);
        api.checkSchema(
                "Backup",
                api.done("POST", "/v1/vms/db/backup?wait=600", body.formatted("")).path("result"));
        Queztl.Result verified = host.run("backup", "verify", "--from", place);
        assertThat(verified.status()).isEqualTo(9);
        assertThat(verified.out()).as("the first, and the new one").hasLineCount(2);

        fillPlace(disk);
    }

    @Test
    void snapshotThatResticCannotLoad_deletesNothing_andFailsTheVerification() throws Exception {
        Prerequisites.require(Files.exists(Tool.find("restic")), "restic is not installed");
        Tool.run("tar", "-xf", "fixtures/backup-1.tar.gz", "-C", folder.toString());
        queztl("backup restore db --from %s", place);
        Path snapshots = folder.resolve("restic/snapshots");
        String restic = "restic:" + snapshots.getParent();
        createTwiceAtOnce(BackupPlace.parse(restic, home));
        assertThat(list(snapshots.resolveSibling("keys"))).hasSize(1);
        useQuickKey(snapshots.getParent());
        String old = backUp(restic).name();
        List<Path> before = list(snapshots);
        backUp(restic);
        Path added =
                list(snapshots).stream().filter(file -> !before.contains(file)).findAny().get();
        byte[] whole = Files.readAllBytes(added);
        Files.delete(added);
        Files.write(added, Arrays.copyOf(whole, whole.length - 1));
        FileTrees.deleteQuietly(host.folder().resolve("restic"));

        host.refused(4, "nothing more is deleted", "backup", "rm", old, "--from", restic);
        assertThat(list(snapshots)).containsAll(before);
        Queztl.Result verified = host.run("backup", "verify", "--from", restic);
        assertThat(verified.status()).isEqualTo(9);
        assertThat(verified.out()).contains(old + " is intact");
        assertThat(verified.err()).contains("restic-snapshot-");
    }

    /** As two hosts do that are not in one cluster. */
    private void createTwiceAtOnce(BackupPlace where) throws Exception {
        Callable<Boolean> create =
                () -> {
                    Storages.of(home, InstantSource.system()).create(where, () -> {});
                    return true;
                };
        try (ExecutorService threads = Executors.newCachedThreadPool()) {
            for (Future<Boolean> created : threads.invokeAll(List.of(create, create))) {
                assertThat(created.get()).isTrue();
            }
        }
    }

    private static List<Path> list(Path directory) throws IOException {
        try (Stream<Path> files = Files.list(directory)) {
            return files.toList();
        }
    }

    private void fillPlace(Path disk) throws Exception {
        String small = Files.createDirectory(folder.resolve("small")).toString();
        if (Tool.result(
                                new ProcessBuilder(
                                        "mount", "-t", "tmpfs", "-o", "size=512k", "tmpfs", small))
                        .status()
                != 0) {
            return; // only root can
        }
        try {
            String first = backUp(small).name();
            Files.writeString(disk, "x".repeat(1 << 20));
            assertThatThrownBy(() -> backUp(small)).hasMessageContainingAll(small, "No space left");
            assertThat(new File(small).getUsableSpace()).isGreaterThan(400 << 10);
            node.backups().restore(first, BackupPlace.parse(small, home), "copy", _ -> {});
        } finally {
            Tool.run("umount", "-l", small);
        }
    }
}
