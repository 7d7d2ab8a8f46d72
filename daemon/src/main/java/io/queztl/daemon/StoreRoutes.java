package io.queztl.daemon;

import io.queztl.api.control.ControlClient;
import io.queztl.api.control.Operation;
import io.queztl.api.control.Operations;
import io.queztl.api.spec.ImageReference;
import io.queztl.base.CommandException;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.guests.oci.ImageStore;
import io.queztl.node.Vms;
import io.queztl.store.snapshot.SnapshotManifest;
import io.queztl.store.snapshot.SnapshotStore;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** {@code /v1/images} and {@code /v1/snapshots}: what VMs begin with, and copies of VMs. */
final class StoreRoutes {
    private static final int MAX_COPIES = 100;

    private final Vms vms = Vms.of(Home.current());
    private final SnapshotStore snapshots = SnapshotStore.of(Home.current());
    private final Tasks tasks;
    private final StartQueue starts;

    private StoreRoutes(Tasks tasks, StartQueue starts) {
        this.tasks = tasks;
        this.starts = starts;
    }

    static void addTo(Router router, Tasks tasks, StartQueue starts) {
        StoreRoutes all = new StoreRoutes(tasks, starts);
        router.add("GET", "/v1/images", all::images);
        router.add("POST", "/v1/images", all::pull);
        router.add("DELETE", "/v1/images/{image*}", all::removeImage);
        router.add("GET", "/v1/snapshots", all::snapshots);
        router.add("DELETE", "/v1/snapshots/{snapshot}", all::removeSnapshot);
        router.add("POST", "/v1/snapshots/{snapshot}/restore", all::restore);
        router.add("POST", "/v1/vms/{vm}/snapshot", all::snapshot);
        router.add("POST", "/v1/vms/{vm}/fork", all::fork);
    }

    private static ImageStore store(Consumer<String> progress) {
        return new ImageStore(CacheFolder.of(Home.current()), Home.current(), progress);
    }

    private static Map<String, Object> members(ImageStore.Image image) {
        Map<String, Object> members = new LinkedHashMap<>();
        members.put("image", image.reference());
        members.put("digest", image.digest());
        members.put("bytes", image.bytes());
        return members;
    }

    private void images(Exchange exchange, Map<String, String> path) throws IOException {
        ImageStore store = store(line -> {});
        List<Map<String, Object>> all =
                new ArrayList<>(store.list().stream().map(StoreRoutes::members).toList());
        for (ImageStore.Damaged each : store.damaged()) {
            all.add(
                    Map.of(
                            "image",
                            each.reference(),
                            "digest",
                            each.digest(),
                            "bytes",
                            0,
                            "damaged",
                            each.reason()));
        }
        exchange.json(200, all);
    }

    private void pull(Exchange exchange, Map<String, String> path)
            throws Problem, IOException, InterruptedException {
        if (!(exchange.body().get("image") instanceof String name)) {
            throw new Problem(400, "'image' must be a string, such as 'alpine:3.20'.");
        }
        ImageReference reference = ImageReference.parse(name);
        tasks.answer(exchange, "pull", null, progress -> members(store(progress).pull(reference)));
    }

    private void removeImage(Exchange exchange, Map<String, String> path)
            throws Problem, IOException {
        String name = path.getOrDefault("image", "");
        if (!store(line -> {}).remove(ImageReference.parse(name))) {
            throw new Problem(404, "there is no image '%s' here.".formatted(name));
        }
        exchange.nothing();
    }

    private void snapshots(Exchange exchange, Map<String, String> path) throws IOException {
        List<Map<String, @Nullable Object>> all = new ArrayList<>();
        for (String name : snapshots.names()) {
            Map<String, @Nullable Object> members = new LinkedHashMap<>();
            members.put("name", name);
            try {
                SnapshotManifest snapshot =
                        SnapshotManifest.readComplete(snapshots.folder(name), Home.current());
                members.put("vm", snapshot.vm());
                members.put("taken", snapshot.taken().toString());
            } catch (CommandException e) {
                members.put("vm", "");
                members.put("taken", Instant.EPOCH.toString());
                members.put("damaged", e.getMessage());
            }
            members.put("bytes", snapshots.bytes(name));
            if (snapshots.has(name)) {
                all.add(members);
            }
        }

        exchange.json(200, all);
    }

    private void removeSnapshot(Exchange exchange, Map<String, String> path) throws IOException {
        snapshots.remove(path.getOrDefault("snapshot", ""));
        exchange.nothing();
    }

    private void snapshot(Exchange exchange, Map<String, String> path)
            throws Problem, IOException, InterruptedException {
        Object name = exchange.body().get("name");
        if (name != null && !(name instanceof String)) {
            throw new Problem(400, "'name' must be a string.");
        }
        if (name != null) {
            SnapshotStore.checkName((String) name);
        }
        String vm = path.getOrDefault("vm", "");
        tasks.answer(
                exchange,
                "snapshot",
                vm,
                progress -> {
                    try (ControlClient client = vms.connect(vm)) {
                        Operation.Taken taken =
                                Operations.ask(
                                        client, new Operation.Snapshot((String) name, false));
                        return Map.of("name", taken.name(), "stoodMicros", taken.stoodMicros());
                    }
                });
    }

    private void restore(Exchange exchange, Map<String, String> path)
            throws Problem, IOException, InterruptedException {
        String snapshot = path.getOrDefault("snapshot", "");
        List<String> words = new ArrayList<>(List.of("restore", "-d"));
        if (exchange.body().get("name") instanceof String name) {
            words.add("--name=" + name);
        }
        words.add(snapshots.folder(snapshot).getFileName().toString());
        tasks.answer(
                exchange,
                "restore",
                null,
                progress -> Map.of("vm", starts.inTurn(progress, () -> Starter.run(words))));
    }

    private void fork(Exchange exchange, Map<String, String> path)
            throws Problem, IOException, InterruptedException {
        String vm = path.getOrDefault("vm", "");
        Object copies = exchange.body().getOrDefault("copies", 1L);
        if (!(copies instanceof Long n) || n < 1 || n > MAX_COPIES) {
            throw new Problem(400, "'copies' is a number from 1 to %d.".formatted(MAX_COPIES));
        }
        tasks.answer(
                exchange,
                "fork",
                vm,
                progress ->
                        Map.of(
                                "vms",
                                starts.inTurn(
                                                progress,
                                                () ->
                                                        Starter.run(
                                                                List.of(
                                                                        "fork",
                                                                        "-n",
                                                                        n.toString(),
                                                                        "--",
                                                                        vm)))
                                        .lines()
                                        .toList()));
    }
}
