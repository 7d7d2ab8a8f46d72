package io.queztl.cluster.content;

import io.queztl.api.cluster.MigrationProgress;
import io.queztl.api.control.VmStream;
import io.queztl.api.resource.VolumeInfo;
import io.queztl.api.spec.DiskVolumes;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.Home;
import io.queztl.cluster.member.Cluster;
import io.queztl.linux.DataMap;
import io.queztl.linux.DurableFiles;
import io.queztl.store.snapshot.SnapshotStore;
import io.queztl.store.transfer.Content;
import io.queztl.store.transfer.TreeReceiver;
import io.queztl.store.transfer.TreeSender;
import io.queztl.store.vm.AsideStore;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.volume.VolumeStore;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * This node's {@link DataPeer}. The source deletes its copy only after the target's is durable, so
 * a failure leaves one copy or two equal ones.
 */
public final class DataMoves implements DataPeer {
    private final Cluster cluster;
    private final Home home;
    private final ContentReceiver content;

    /** Creates the service of a member. */
    public DataMoves(Cluster cluster) {
        this.cluster = cluster;
        home = cluster.home();
        content = new ContentReceiver(home);
    }

    private DataPeer peer(String node) {
        return cluster.peers().service(node, DataPeer.class);
    }

    private static TransferMeter meter(
            String what, long bytesPerSecond, Consumer<MigrationProgress> progress) {
        return new TransferMeter(
                bytesPerSecond,
                (sent, left) ->
                        progress.accept(
                                new MigrationProgress(
                                        what, MigrationProgress.MOVING, sent, left, 0, 0)));
    }

    @Override
    public void sendVolume(
            String name, String target, long bytesPerSecond, Consumer<MigrationProgress> progress)
            throws IOException, InterruptedException {
        VolumeStore store = VolumeStore.of(home);
        VolumeInfo volume = store.get(name);
        if (!volume.holdsData() || volume.damage() != null) {
            throw refused(
                    name,
                    volume.damage() != null
                            ? "it is damaged: " + volume.damage()
                            : "its data is not in Queztl's folder");
        }
        List<String> users = cluster.local().volumes().users(name);
        if (!users.isEmpty()) {
            throw refused(
                    name,
                    "it is used by %s on node '%s'; migrate or remove that VM"
                            .formatted(String.join(", ", users), cluster.self()));
        }
        requireNotMigrating(name);
        try (VolumeStore.Held held = store.hold(volume);
                TreeSender tree = new TreeSender(volume.folder())) {
            long bytes = TreeSender.allocatedBytes(volume.folder());
            TransferMeter meter = meter("volume '%s'".formatted(name), bytesPerSecond, progress);
            meter.expect(bytes);
            Upload.send(peer(target).receiveVolume(volume, bytes), meter, tree::round);
            held.remove();
        }
        cluster.log().accept("volume '%s' has moved to node '%s'".formatted(name, target));
    }

    /**
     * The volume of a VM that has left, or has not arrived yet, is no complete and current copy.
     */
    private void requireNotMigrating(String volume) {
        for (StoredVm vm : cluster.local().store().folders()) {
            if (vm.place().hidden()
                    && DiskVolumes.allLocalNames(VmSpecJson.read(vm.description(), home), home)
                            .contains(volume)) {
                throw refused(volume, "it is migrating with its VM; try again afterwards");
            }
        }
    }

    private static CommandException refused(String volume, String why) {
        return new CommandException(
                ErrorCode.CONFLICT, "cannot move volume '%s': %s.".formatted(volume, why));
    }

    @Override
    public VmStream receiveVolume(VolumeInfo volume, long bytes) throws IOException {
        VolumeStore store = VolumeStore.of(home);
        if (store.find(volume.name()) != null) {
            throw refused(
                    volume.name(),
                    "node '%s' has another of that name; rename one with 'queztl volume rename'"
                            .formatted(cluster.self()));
        }
        content.requireRoom(List.of(), bytes);
        VolumeStore.Draft draft = store.draft(volume);
        try {
            return new Download(
                    TreeReceiver.ofTree(Files.createDirectory(draft.data())),
                    draft::publish,
                    draft::close);
        } catch (IOException e) {
            draft.close();
            throw e;
        }
    }

    @Override
    public void sendSnapshot(
            String name, String target, long bytesPerSecond, Consumer<MigrationProgress> progress)
            throws IOException, InterruptedException {
        SnapshotStore store = SnapshotStore.of(home);
        Path folder = store.folder(name);
        SnapshotStore.Place sent = SnapshotStore.Place.of(folder);
        Map<String, Path> files = new TreeMap<>();
        try (Stream<Path> all = Files.list(folder)) {
            all.filter(file -> !DataMap.isMap(file))
                    .forEach(file -> files.put(String.valueOf(file.getFileName()), file));
        }
        // By content, so that incremental snapshots share their files at the target too.
        ContentSender sender =
                new ContentSender(
                        home,
                        cluster.peers().service(target, ContentPeer.class),
                        meter("snapshot '%s'".formatted(name), bytesPerSecond, progress));
        peer(target).installSnapshot(name, sender.send(files, _ -> false));
        if (Objects.equals(sent, SnapshotStore.Place.of(folder))) {
            store.remove(name);
        }
        cluster.log().accept("snapshot '%s' has moved to node '%s'".formatted(name, target));
    }

    @Override
    public void installSnapshot(String name, Map<String, Content> files)
            throws IOException, InterruptedException {
        try {
            SnapshotStore.of(home)
                    .make(
                            name,
                            folder -> {
                                content.place(files, DataFolder.createPrivate(folder));
                                for (String file : files.keySet()) {
                                    DurableFiles.sync(folder.resolve(file));
                                }
                            });
        } catch (FileAlreadyExistsException e) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "cannot move snapshot '%s': node '%s' has another of that name; export or delete one of them."
                            .formatted(name, cluster.self()),
                    e);
        }
    }

    @Override
    public List<String> otherData() throws IOException {
        List<String> all = new ArrayList<>();
        AsideStore.of(home).list().forEach(copy -> all.add("the set-aside copy " + copy.id()));
        Path disks = DataFolder.of(home).resolve("disks");
        if (Files.isDirectory(disks)) {
            try (DirectoryStream<Path> files = Files.newDirectoryStream(disks, "*.qcow2")) {
                files.forEach(file -> all.add("the persistent disk " + file));
            }
        }
        return all;
    }
}
