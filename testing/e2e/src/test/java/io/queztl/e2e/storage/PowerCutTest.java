package io.queztl.e2e.storage;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.sun.net.httpserver.HttpServer;
import io.queztl.api.resource.VolumeInfo;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.e2e.support.ExampleImages;
import io.queztl.e2e.support.LoopDisk;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.OwnFoldersFixture;
import io.queztl.e2e.support.Tool;
import io.queztl.guests.oci.ImageStore;
import io.queztl.guests.oci.RootDisk;
import io.queztl.images.disk.DiskImage;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.ImageOptions;
import io.queztl.images.disk.Images;
import io.queztl.images.ext4.Ext4Reader;
import io.queztl.images.partition.DiskSlice;
import io.queztl.node.VmDamage;
import io.queztl.store.network.NetworkStore;
import io.queztl.store.snapshot.SnapshotManifest;
import io.queztl.store.snapshot.SnapshotStore;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmStore;
import io.queztl.store.volume.VolumeStore;
import io.queztl.testkit.LongTest;
import io.queztl.testkit.Prerequisites;
import io.queztl.testkit.random.Seeds;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;

/**
 * Power cuts at random moments of one running workload. For each, the workload's processes are
 * stopped, the device under their file system is copied, and the copy is mounted and examined.
 */
class PowerCutTest extends OwnFoldersFixture {

    private static final Path BUSYBOX = Path.of("/bin/busybox");

    private final long seed = Seeds.seed("PowerCutTest");

    @Test
    void threeCuts_loseNothingThatWasAcknowledged() throws Exception {
        cut(3);
    }

    @LongTest
    @Test
    void thirtyCuts_loseNothingThatWasAcknowledged() throws Exception {
        cut(30);
    }

    private void cut(int cuts) throws Exception {
        Prerequisites.require(
                Files.isWritable(Path.of("/dev/loop-control"))
                        && Tool.run("id", "-u").equals("0\n"),
                "root and loop devices");

        own.done("run", "--exec", "true"); // fetches the kernel
        HttpServer registry = ExampleImages.serve(BUSYBOX);
        String image = "127.0.0.1:%d/example:1".formatted(registry.getAddress().getPort());
        try (LoopDisk disk = LoopDisk.create(folder.resolve("disk"), folder.resolve("live"))) {
            try {
                linkKernels(disk);
                Tool.run(
                        on(
                                disk,
                                "run",
                                "-d",
                                "--name",
                                StoreWorkload.RUNNING,
                                image,
                                "sleep",
                                "1d"));
                Path log = folder.resolve("daemon.log");
                Process daemon = on(disk, "daemon").redirectOutput(log.toFile()).start();
                await("the daemon")
                        .failFast(() -> !daemon.isAlive())
                        .until(() -> Files.readString(log).contains("queztld"));
                cut(cuts, disk, new StoreWorkload(folder, image, seed));
            } finally {
                registry.stop(0);
                OwnFolders.endProcesses(folder);
            }
        }
    }

    private void cut(int cuts, LoopDisk disk, StoreWorkload workload) throws Exception {
        AtomicBoolean over = new AtomicBoolean();
        FutureTask<Boolean> work =
                new FutureTask<>(() -> {
                    while (!over.get()) {
                        workload.step();
                    }
                    return true;
                });
        Thread.ofPlatform().daemon().start(work);
        Random random = new Random(seed);
        Map<String, Boolean> expected = Map.of();
        for (int cut = 1; cut <= cuts; cut++) {
            int changes = 2 + random.nextInt(6);
            workload.begun.drainPermits();
            await("more changes")
                    .until(() ->
                            workload.begun.tryAcquire(changes, 1, TimeUnit.SECONDS)
                                    || work.isDone());
            if (work.isDone()) {
                work.get(); // throws why
            }
            Thread.sleep(random.nextInt(1 << 2 + random.nextInt(9)));
            for (long pid : signal("-STOP")) {
                awaitStopped(pid);
            }
            try {
                expected = workload.acknowledged();
                if (random.nextBoolean()) {
                    // Any program's fsync commits the names of files whose data is not written.
                    Files.writeString(
                            disk.mount().resolve("other" + cut),
                            "x",
                            StandardOpenOption.CREATE,
                            StandardOpenOption.SYNC);
                }
                disk.copyTo(folder.resolve("cut"));
                try (LoopDisk after =
                        LoopDisk.open(folder.resolve("cut"), folder.resolve("after"))) {
                    Set<String> found = contents(environment(after));
                    String when = "cut %d of seed %d".formatted(cut, seed);
                    assertThat(found).as(when).contains("CONTAINER " + StoreWorkload.RUNNING);
                    expected.forEach((key, exists) ->
                            assertThat(found.contains(key))
                                    .as("%s exists after %s; found %s", key, when, found)
                                    .isEqualTo(exists));
                }
                Files.delete(folder.resolve("cut"));
            } finally {
                signal("-CONT");
            }
        }
        over.set(true);
        work.get();
        System.out.printf("%d cuts; the last checked %d names%n", cuts, expected.size());
    }

    /** Opens every store, requires that nothing is damaged, and returns all "KIND name". */
    private static Set<String> contents(Map<String, String> environment) throws IOException {
        Set<String> found = new TreeSet<>();
        for (StoredVm vm : VmStore.of(new Home(environment)).list()) {
            assertThat(VmDamage.of(vm, new Home(environment))).as(vm.title()).isNull();
            found.add("CONTAINER " + vm.title());
            if (vm.title().matches("n\\d+")) {
                assertThat(vm.folder().resolve(StoredVm.CONTAINER)).exists();
                assertBusybox(RootDisk.existing(vm.folder()).location(), ImageFormat.QCOW2);
            }
        }
        ImageStore images =
                new ImageStore(
                        CacheFolder.of(new Home(environment)), new Home(environment), line -> {});
        assertThat(images.damaged()).isEmpty();
        for (ImageStore.Image image : images.list()) {
            assertBusybox(image.disk().toString(), image.diskConfig().format());
            found.add("IMAGE " + image.reference().replaceAll(".*/|:latest", ""));
        }
        for (VolumeInfo volume : VolumeStore.of(new Home(environment)).list()) {
            assertThat(volume.damage()).as(volume.name()).isNull();
            found.add("VOLUME " + volume.name());
        }
        assertThat(NetworkStore.of(new Home(environment)).damaged()).isEmpty();
        NetworkStore.of(new Home(environment))
                .list()
                .forEach(each -> found.add("NETWORK " + each.name()));
        SnapshotStore snapshots = SnapshotStore.of(new Home(environment));
        for (String name : snapshots.names()) {
            assertThat(SnapshotManifest.faults(snapshots.folder(name), new Home(environment)))
                    .isEmpty();
            found.add("SNAPSHOT " + name);
        }
        return found;
    }

    private static void assertBusybox(String file, ImageFormat format) throws IOException {
        ImageOptions options = new ImageOptions(true, format == ImageFormat.QCOW2);
        try (DiskImage disk = Images.open(file, format, options)) {
            assertThat(Ext4Reader.open(DiskSlice.of(disk)).read("/bin/busybox", 1 << 24))
                    .as(file)
                    .isEqualTo(Files.readAllBytes(BUSYBOX));
        }
    }

    private static Map<String, String> environment(LoopDisk disk) {
        return Map.of(
                "XDG_DATA_HOME", disk.mount().resolve("data").toString(),
                "XDG_CACHE_HOME", disk.mount().resolve("cache").toString());
    }

    /** Kernels and the JVM's cache stay where they are, so that the device has little to copy. */
    private static void linkKernels(LoopDisk disk) throws IOException {
        Path cache = CacheFolder.of(new Home(environment(disk))).folder("");
        try (var files = Files.list(CacheFolder.of(new Home(System.getenv())).folder(""))) {
            for (Path file : files.filter(Files::isDirectory).toList()) {
                if (!file.getFileName().toString().matches("images|warm|runs|logs")) {
                    Files.createSymbolicLink(cache.resolve(file.getFileName()), file);
                }
            }
        }
    }

    private ProcessBuilder on(LoopDisk disk, String... arguments) {
        ProcessBuilder builder = own.builder(arguments).redirectErrorStream(true);
        builder.environment().putAll(environment(disk));
        return builder;
    }

    /** A signal is delivered later; until then, a daemon could still begin the next change. */
    private static void awaitStopped(long pid) {
        await("process " + pid + " stops")
                .until(() -> {
                    try {
                        return Files.readString(Path.of("/proc/" + pid, "stat"))
                                .matches("(?s).*\\) [TZ] .*");
                    } catch (IOException e) {
                        return true; // The process has ended.
                    }
                });
    }

    /** Signals the processes that have this test's runtime folder, and returns their pids. */
    private List<Long> signal(String signal) throws IOException, InterruptedException {
        List<Long> pids = new ArrayList<>();
        List<String> words =
                new ArrayList<>(List.of("sh", "-c", "kill \"$@\"; true", "sh", signal));
        for (ProcessHandle process : ProcessHandle.allProcesses().toList()) {
            try {
                Path file = Path.of("/proc/" + process.pid(), "environ");
                if (Files.readString(file, StandardCharsets.ISO_8859_1)
                        .contains("XDG_RUNTIME_DIR=" + folder + "\0")) {
                    words.add(String.valueOf(process.pid()));
                    pids.add(process.pid());
                }
            } catch (IOException e) {
                // It has ended, or is a thread of the kernel.
            }
        }
        Tool.run(words.toArray(String[]::new));
        return pids;
    }
}
