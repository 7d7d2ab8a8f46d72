package io.queztl.cluster.backup;

import io.queztl.api.VmDefinition;
import io.queztl.api.backup.BackupPlace;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.files.Home;
import io.queztl.node.LocalNode;
import io.queztl.store.backup.Pulse;
import io.queztl.store.backup.Storage;
import io.queztl.store.backup.Storages;
import io.queztl.store.vm.StoredVm;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.ShareConfig;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;

/** A node with its backup service in this process, stopped VMs, and a clock that the test moves. */
abstract class BackupsFixture {
    @TempDir Path folder = Path.of("");
    final List<String> printed = new CopyOnWriteArrayList<>();
    volatile Instant now = Instant.parse("2026-03-01T00:00:00Z");
    Home home = new Home(Map.of());
    LocalNode node = new LocalNode(home);
    BackupPlace place = new BackupPlace("/", Map.of());

    /** Is called before a place is opened. */
    volatile Consumer<BackupPlace> opening = _ -> {};

    @SuppressWarnings("NullAway.Init") // newHost sets it
    Backups backups;

    /** Continues on an empty host. */
    @BeforeEach
    void newHost() throws IOException {
        String own = Files.createTempDirectory(folder, "host").toString();
        home =
                new Home(
                        Map.of(
                                "XDG_DATA_HOME",
                                own,
                                "XDG_RUNTIME_DIR",
                                own,
                                "XDG_CACHE_HOME",
                                own));
        node = new LocalNode(home);
        place = place("place");
        restartDaemon();
    }

    void restartDaemon() {
        Storages real = Storages.of(home, () -> now);
        Storages watched =
                new Storages() {
                    @Override
                    public Storage open(BackupPlace where, boolean uncached, Pulse pulse)
                            throws IOException {
                        opening.accept(where);
                        return real.open(where, uncached, pulse);
                    }

                    @Override
                    public void create(BackupPlace where, Pulse pulse) throws IOException {
                        real.create(where, pulse);
                    }
                };
        backups = new Backups(node, node, () -> null, watched, () -> now, printed::add);
    }

    BackupPlace place(String name) {
        return new BackupPlace(folder.resolve(name).toString(), Map.of());
    }

    /** Creates a VM whose kernel is a text file. */
    StoredVm define(String name, Map<String, String> labels, DeviceConfig... devices)
            throws IOException {
        Path kernel = folder.resolve("kernel");
        if (!Files.exists(kernel)) {
            Files.writeString(kernel, "kernel");
        }
        VmSpec spec =
                VmSpecJson.read(
                        Map.of(
                                "version",
                                1L,
                                "guest",
                                Map.of("kind", "kernel", "kernel", kernel.toString())),
                        "the test",
                        home);
        node.create(
                VmDefinition.of(spec.with(name, spec.guest(), List.of(devices)))
                        .withLabels(labels));
        return node.store().get(name);
    }

    /** Returns the device of a folder volume, which is created if it is new. */
    DeviceConfig volume(String name) {
        return new ShareConfig(
                node.volumes().create(name, Map.of()).folder(), name, true, 0, 0, null, null, null);
    }

    String backUp(String vm) throws InterruptedException {
        now = now.plusSeconds(1);
        return backups.create(vm, place, false, printed::add).name();
    }

    /** Flips a bit of a text that the place has. */
    void damage(String text) throws IOException {
        try (DirectoryStream<Path> packs =
                Files.newDirectoryStream(Path.of(place.location()), "*.pack")) {
            for (Path pack : packs) {
                String bytes = Files.readString(pack, StandardCharsets.ISO_8859_1);
                String other = (char) (text.charAt(0) ^ 1) + text.substring(1);
                Files.writeString(pack, bytes.replace(text, other), StandardCharsets.ISO_8859_1);
            }
        }
    }
}
