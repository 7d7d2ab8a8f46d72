package io.queztl.cluster.backup;

import io.queztl.api.backup.BackupInfo;
import io.queztl.api.resource.VolumeInfo;
import io.queztl.api.spec.DiskVolumes;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.files.Home;
import io.queztl.base.process.Failpoints;
import io.queztl.cluster.checkpoint.Capture;
import io.queztl.cluster.checkpoint.CheckpointPlan;
import io.queztl.cluster.content.GuestPart;
import io.queztl.cluster.content.GuestSupply;
import io.queztl.guests.kernel.KernelStore;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.ImageOptions;
import io.queztl.images.disk.Images;
import io.queztl.node.LocalNode;
import io.queztl.store.backup.BackupWriter;
import io.queztl.store.backup.FolderCopy;
import io.queztl.store.backup.Manifest;
import io.queztl.store.checkpoint.Checkpoint;
import io.queztl.store.checkpoint.DeltaSender;
import io.queztl.store.transfer.ContentStore;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.volume.VolumeStore;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;

/**
 * Takes one backup of a VM of this node. Folder volumes are copied while the guest runs, and their
 * last changes while it is paused. The disks are frozen in that pause, and read after it.
 */
final class VmBackup implements GuestSupply.Receiver {
    /** The state of the backup of a VM that was not running. */
    static final String STOPPED = "stopped";

    /** Longer than a VM stays paused for a backup. */
    private static final Duration TURN = Duration.ofSeconds(70);

    private static final Duration POLL = Duration.ofMillis(50);

    private final LocalNode node;
    private final Home home;
    private final StoredVm vm;
    private final BackupWriter writer;
    private final Consumer<String> warnings;
    private final Map<VolumeInfo, FolderCopy> folders = new LinkedHashMap<>();
    private final List<Manifest.Supply> supplies = new ArrayList<>();

    VmBackup(LocalNode node, StoredVm vm, BackupWriter writer, Consumer<String> warnings) {
        this.node = node;
        this.vm = vm;
        this.writer = writer;
        this.warnings = warnings;
        home = node.home();
    }

    /**
     * @param frozen the ids of the VMs that are in the instant of a backup
     */
    BackupInfo take(BackupJob job, InstantSource clock, Set<String> frozen)
            throws IOException, InterruptedException {
        vm.requireHere();
        beginFolders(VmSpecJson.read(vm.description(), home));
        try (Capture capture = new Capture(node, vm, () -> BackupPlan.of(node, vm))) {
            job.onCancel(capture::disconnect);
            CheckpointPlan plan = capture.plan();
            plan.warnings().forEach(warnings);
            requireNoOtherWriter(plan, capture.isLive());
            if (capture.isLive()) {
                copyFolders(false); // leaves less for the pause
            }
            boolean turn = awaitTurn(frozen, job);
            Instant taken = clock.instant();
            List<DeltaSender.Source> sources;
            try {
                sources = capture.freeze(writer.earlierParts(), true, !folders.isEmpty());
                Failpoints.reach(home, "backup-frozen");
                copyFolders(true);
                capture.resume();
            } finally {
                if (turn) {
                    frozen.remove(vm.id());
                }
            }
            List<Manifest.Part> parts = new ArrayList<>();
            for (DeltaSender.Source source : sources) {
                parts.add(writer.store(source));
            }
            capture.disconnect();
            Manifest.Vm stored = describe(plan, parts);
            Failpoints.reach(home, "backup-stored");
            capture.confirm();
            return writer.commit(
                    vm.id(),
                    taken,
                    state(capture),
                    stored,
                    Configuration.ofVm(node, plan.spec()).encode(home));
        }
    }

    /**
     * Backups to two places must not thaw the guest for each other. Returns false if the other
     * hangs; the guest has then resumed by itself.
     */
    private boolean awaitTurn(Set<String> frozen, BackupJob job)
            throws IOException, InterruptedException {
        long end = System.nanoTime() + TURN.toNanos();
        while (!frozen.add(vm.id())) {
            if (System.nanoTime() - end > 0) {
                return false;
            }
            job.beat();
            Thread.sleep(POLL);
        }
        return true;
    }

    /** A capture reads a stopped VM's disks without a lock, and another VM may have one of them. */
    private static void requireNoOtherWriter(CheckpointPlan plan, boolean live) throws IOException {
        for (CheckpointPlan.Item item : plan.items()) {
            if (!live
                    && item.target().kind() == Checkpoint.Kind.VOLUME
                    && Images.remoteFormat(item.location()) == null) {
                Images.open(item.location(), ImageFormat.RAW, ImageOptions.READ_ONLY).close();
            }
        }
    }

    private void beginFolders(VmSpec spec) throws IOException {
        VolumeStore volumes = VolumeStore.of(home);
        for (String name : new TreeSet<>(DiskVolumes.allLocalNames(spec, home))) {
            VolumeInfo volume = volumes.get(name);
            if (volume.bound()) {
                warnings.accept(
                        "the backup does not have volume '%s', which is a folder of the host"
                                .formatted(name));
            } else if (volume.damage() != null) {
                throw new IOException(
                        "volume '%s' is damaged: %s".formatted(name, volume.damage()));
            } else if (volume.disk() == null) {
                if (volumes.holders(volume) > (vm.running() ? 1 : 0)) {
                    warnings.accept(
                            "another VM may write to volume '%s' while it is copied"
                                    .formatted(name));
                }
                folders.put(volume, writer.folder(name, volume.folder()));
            }
        }
        copyFolders(false);
    }

    private void copyFolders(boolean paused) throws IOException {
        for (FolderCopy copy : folders.values()) {
            copy.round(paused);
        }
    }

    private String state(Capture capture) {
        if (!capture.isLive()) {
            return STOPPED;
        }
        if (capture.wasGuestFrozen()) {
            return "frozen";
        }
        warnings.accept(
                "no agent has frozen the file systems of VM '%s', so the backup has what a power cut would leave"
                        .formatted(vm.title()));
        return "running";
    }

    /** Stores the unchanging files, and returns all that the backup has. */
    private Manifest.Vm describe(CheckpointPlan plan, List<Manifest.Part> parts)
            throws IOException, InterruptedException {
        List<Manifest.Folder> volumes = new ArrayList<>();
        for (Map.Entry<VolumeInfo, FolderCopy> each : folders.entrySet()) {
            volumes.add(
                    new Manifest.Folder(
                            each.getKey().name(),
                            each.getKey().labels(),
                            each.getValue().finish(),
                            true));
        }
        Map<String, Path> contents = new TreeMap<>();
        plan.contents().forEach((name, content) -> contents.put(name, content.file()));
        VmSpec spec = GuestSupply.supplyTo(this, home, plan.spec(), plan.needsImage());
        Map<String, Instant> created = new TreeMap<>();
        for (String name : DiskVolumes.allLocalNames(plan.spec(), home)) {
            if (VolumeStore.of(home).find(name) instanceof VolumeInfo volume) {
                created.put(name, volume.created());
            }
        }
        return new Manifest.Vm(
                vm.title(),
                plan.metadata(),
                VmSpecJson.write(spec, home),
                parts,
                volumes,
                store(contents),
                supplies,
                created);
    }

    private Map<String, Manifest.Fixed> store(Map<String, Path> files) throws IOException {
        Map<String, Manifest.Fixed> stored = new TreeMap<>();
        for (Map.Entry<String, Path> file : files.entrySet()) {
            stored.put(
                    file.getKey(),
                    writer.store(file.getValue(), ContentStore.of(home).identify(file.getValue())));
        }
        return stored;
    }

    @Override
    public String deliver(GuestPart part, Map<String, Path> files, String what) throws IOException {
        if (!files.isEmpty()) {
            supplies.add(
                    new Manifest.Supply(
                            part.kind().name(), part.name(), part.digest(), store(files)));
        }
        return part.name();
    }

    @Override
    public String defaultKernel() {
        return KernelStore.STOCK;
    }
}
