package io.queztl.runner;

import io.queztl.api.VmDefinition;
import io.queztl.api.spec.Restart;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.api.spec.Volume;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.Home;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.base.files.WorkFolder;
import io.queztl.base.process.HostIo;
import io.queztl.guests.stock.StockGuest;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.Log;
import io.queztl.linux.OwnProcess;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmMetadata;
import io.queztl.store.vm.VmStore;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;

/**
 * The part of a training run that starts containers, first by a boot and then from the cache. The
 * AOT cache links a lambda only if it has run, so loading these classes would not do. All folders
 * are scratch folders: no user's VM must wait for a guest that is cached at low priority.
 */
public final class TrainingContainer {
    private static final String NAME = "t";
    private static final long MEMORY_BYTES = 128L << 20;

    /** Uses each device, and then waits up to a minute for the client. */
    private static final String SCRIPT =
            """
            /bin/busybox --install -s /bin
            cd /data && mkdir a && seq 9 >a/b && mv a/b a/c && ls -l a && cp a/c /tmp && sync && rm -r a
            ping -c 1 -W 1 "$(ip route | awk '/^default/ { print $3 }')"
            for _ in $(seq 600); do [ -e /tmp/end ] && exit; usleep 100000; done
            """;

    /** What uses a running container. */
    public interface Client {
        /** Makes its requests, the last of which runs {@code script} in the container. */
        void use(Home home, String id, String script) throws IOException;
    }

    private TrainingContainer() {}

    /** Runs the containers. After a failure, the AOT cache only lacks some classes. */
    public static void run(Home home, Consumer<String> progress, Client client)
            throws InterruptedException {
        try {
            StockGuest stock = StockGuest.obtain(CacheFolder.of(home), progress);
            progress.accept("training the JVM's AOT cache");
            Path scratch = WorkFolder.make(CacheFolder.of(home).folder("runs"), "run-");
            // The scratch folder's path may be too long for a socket.
            Path sockets = RuntimeFolder.of(home).path().resolve("." + NAME + OwnProcess.pid());
            try (DurableFiles.Draft _ = DurableFiles.draft(scratch)) {
                Home own = homeIn(scratch, Files.createDirectories(sockets), home, stock);
                byte[] _ = BusyboxImage.store(own);
                List<Volume> volumes =
                        List.of(
                                Volume.of(
                                        Files.createDirectory(scratch.resolve("data")),
                                        "/data",
                                        true));
                VmSpec spec =
                        BusyboxImage.container(SCRIPT, NAME, 1, MEMORY_BYTES)
                                .sharing(Volume.shares(volumes), Volume.paths(volumes));
                run(own, spec, scratch, client);
                run(own, spec, scratch, client);
            } finally {
                Log.recordIn(null);
                FileTrees.deleteQuietly(sockets);
                FileTrees.deleteQuietly(scratch);
            }
        } catch (IOException | RuntimeException e) {
            Log.debug(TrainingContainer.class, "the containers of a training run", e);
        }
    }

    private static Home homeIn(Path scratch, Path sockets, Home users, StockGuest stock)
            throws IOException {
        Map<String, String> environment = new HashMap<>(users.environment());
        environment.put("XDG_CACHE_HOME", scratch.resolve("cache").toString());
        environment.put("XDG_DATA_HOME", scratch.toString());
        environment.put("XDG_RUNTIME_DIR", sockets.toString());
        environment.put("QUEZTL_ACCEL", "software");
        Home own = new Home(environment);
        Path files = Objects.requireNonNull(stock.busybox().getParent());
        Path link = CacheFolder.of(own).folder("").resolve(String.valueOf(files.getFileName()));
        Files.createSymbolicLink(link, files);
        return own;
    }

    private static void run(Home own, VmSpec spec, Path folder, Client client)
            throws IOException, InterruptedException {
        VmStore store = VmStore.of(own);
        VmMetadata metadata = new VmMetadata(Instant.now(), folder, Restart.NO, false, Map.of());
        StoredVm stored = store.get(store.create(metadata, VmSpecJson.write(spec, own)).id());
        Thread user = Thread.ofPlatform().daemon().unstarted(() -> use(client, own, stored));
        RunListener listener =
                new RunListener() {
                    @Override
                    public boolean isDetached() {
                        return true;
                    }

                    @Override
                    public void commandStarted() {
                        user.start();
                    }
                };
        PersistentRun.run(
                stored,
                VmDefinition.of(spec.named(NAME)),
                HostIo.NONE,
                listener,
                (vm, io, events, lock) ->
                        new VmRunner(own, vm, io, events)
                                .persistent(lock)
                                .purpose(VmRunner.Purpose.TRAINING));
    }

    private static void use(Client client, Home own, StoredVm stored) {
        try {
            client.use(own, stored.id(), ": >/tmp/end");
        } catch (IOException | RuntimeException e) {
            Log.debug(TrainingContainer.class, "the requests of a training run", e);
        }
    }
}
