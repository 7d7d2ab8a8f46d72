package io.queztl.cluster.checkpoint;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.queztl.api.CheckpointInfo;
import io.queztl.api.VmDefinition;
import io.queztl.api.VmDetails;
import io.queztl.api.control.Mirroring.Position;
import io.queztl.api.spec.CloudInit;
import io.queztl.api.spec.FirstBoot;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.PlacementSpec;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VolumePaths;
import io.queztl.base.CommandException;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.FileTrees;
import io.queztl.cluster.checkpoint.CheckpointRecovery.Fenced;
import io.queztl.cluster.state.CheckpointChange;
import io.queztl.cluster.state.FailoverChange;
import io.queztl.cluster.state.MigrationChange;
import io.queztl.cluster.state.SettingChange;
import io.queztl.cluster.state.TestRecords;
import io.queztl.cluster.state.VmChange;
import io.queztl.guests.oci.RootDisk;
import io.queztl.images.disk.DiskChange;
import io.queztl.images.disk.DiskImage;
import io.queztl.images.disk.DiskUnits;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.ImageOptions;
import io.queztl.images.disk.Images;
import io.queztl.images.disk.UnlockedImage;
import io.queztl.limits.SecondCase;
import io.queztl.store.checkpoint.Checkpoint;
import io.queztl.store.checkpoint.CheckpointCopy;
import io.queztl.store.checkpoint.Lineage;
import io.queztl.store.journal.Journal;
import io.queztl.store.journal.JournalFormat;
import io.queztl.store.vm.AsideRestore;
import io.queztl.store.vm.AsideStore;
import io.queztl.store.vm.Place;
import io.queztl.store.vm.StoredDefinition;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.volume.VolumeStore;
import io.queztl.testkit.random.Seeds;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DiskConfig;
import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.lang.foreign.MemorySegment;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.UUID;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Checkpoints of a stopped VM on node "a", with each kind of disk and file. */
class CheckpointPartTest extends HoldersFixture {
    private static final String ID = "c".repeat(64);
    private static final int SIZE = 5 * DiskUnits.UNIT + 512;

    private final Random random = new Random(Seeds.seed("CheckpointPartTest"));
    private Daemon a;

    @BeforeEach
    void createVm() throws Exception {
        a = new Daemon("a");
        new Daemon("b");
        new Daemon("c");
        store.commit(new SettingChange.Configure("checkpoint-interval", "1"));
        Path base = Files.write(folder.resolve("base"), bytes(SIZE));
        Images.createRaw(folder.resolve("data.raw"), SIZE);
        Images.createOverlay(folder.resolve("over.qcow2"), base, ImageFormat.RAW);
        VolumeStore.of(a.home).createForDisk("db", Map.of("owner", "test"));
        Images.createRaw(VolumePaths.disk(a.home, "db"), SIZE);
        List<DeviceConfig> disks =
                List.of(
                        new DiskConfig("data.raw", ImageFormat.RAW, false, "", false, false, false),
                        new DiskConfig(
                                "over.qcow2", ImageFormat.QCOW2, false, "", false, true, false),
                        new DiskConfig("base", ImageFormat.RAW, true, "", false, false, false),
                        new DiskConfig(
                                VolumePaths.disk(a.home, "db").toString(),
                                ImageFormat.RAW,
                                false,
                                "queztl-disk-0",
                                false,
                                false,
                                false));
        Guest guest =
                new Guest.Disk(
                        new CloudInit(new FirstBoot(List.of(), null), null, List.of(), null),
                        new Guest.Linux(null, false, false, false));
        PlacementSpec ha = PlacementSpec.DEFAULT.withHa(PlacementSpec.Ha.ON);
        VmDefinition definition =
                VmDefinition.of(VmSpec.builder(guest).build().with(null, guest, disks))
                        .withFolder(folder)
                        .withPlacement(ha);
        StoredVm vm =
                a.local
                        .store()
                        .name(StoredDefinition.create(a.home, ID, definition, _ -> {}), "shop");
        RootDisk.ofVm(base, ImageFormat.RAW, vm.folder());
        Files.writeString(vm.log(), "booted\n");
        store.commit(new VmChange.AddVm(TestRecords.vm(ID, "shop", "a").withPlacement(ha)));
        writeAll(a);
    }

    private byte[] bytes(int count) {
        byte[] bytes = new byte[count];
        random.nextBytes(bytes);
        return bytes;
    }

    private static List<DiskConfig> disks(Daemon node) {
        StoredVm vm = node.local.store().get("shop");
        List<DiskConfig> disks =
                new ArrayList<>(
                        StoredDefinition.read(vm, node.home).spec().devices(DiskConfig.class));
        disks.add(RootDisk.ofVm(vm.folder(), ImageFormat.RAW, vm.folder()));
        return disks;
    }

    private static DiskImage open(Daemon node, DiskConfig disk, boolean readOnly)
            throws IOException {
        Path file = node.local.store().get("shop").metadata().folder().resolve(disk.location());
        return Images.open(file, disk.format(), new ImageOptions(readOnly, disk.overlay()));
    }

    /** Does what a run of the VM would. */
    private void writeAll(Daemon node) throws Exception {
        node.stop();
        awaitNoFeeds();
        for (DiskConfig disk : disks(node)) {
            if (!disk.readOnly()) {
                try (DiskImage image = open(node, disk, false)) {
                    image.resize(image.size() + 512L * random.nextInt(200));
                    image.writeZeroes(DiskUnits.UNIT * random.nextLong(5), DiskUnits.UNIT, true);
                    image.write(random.nextLong(image.size() - 9), MemorySegment.ofArray(bytes(9)));
                    image.write(image.size() - 9, MemorySegment.ofArray(bytes(9)));
                }
            }
        }
        node.start();
    }

    private static List<String> contents(Daemon node) throws IOException {
        List<String> all =
                new ArrayList<>(List.of(Files.readString(node.local.store().get("shop").log())));
        for (DiskConfig disk : disks(node)) {
            try (DiskImage image = open(node, disk, true)) {
                byte[] bytes = new byte[(int) image.size()];
                image.read(0, MemorySegment.ofArray(bytes));
                all.add(bytes.length + " " + UUID.nameUUIDFromBytes(bytes));
            }
        }
        return all;
    }

    private static CheckpointInfo info(Daemon node) {
        return requireNonNull(node.local.get("shop").checkpoint());
    }

    /** Waits until exactly these nodes have all that has been written. */
    private void awaitProtection(Daemon owner, String... nodes) throws Exception {
        Instant now = Instant.now();
        runUntil(
                "a checkpoint on " + List.of(nodes),
                () -> {
                    CheckpointInfo info = info(owner);
                    return info.nodes().equals(List.of(nodes))
                            && store.current().checkpoints().holders(ID).equals(info.nodes())
                            && Instant.parse(requireNonNull(info.taken())).isAfter(now);
                });
    }

    private long epoch() {
        return requireNonNull(store.current().vms().get(ID)).epoch();
    }

    private Fenced assign(Daemon target) throws Exception {
        store.commit(
                new FailoverChange.SetWanted(
                        ID, epoch(), store.current().failovers().entry(ID).reports(), true));
        store.commit(new FailoverChange.RevokeLeases(ID, epoch(), null));
        store.commit(new FailoverChange.AssignFailover(ID, epoch(), target.name, "test"));
        return target.recovery().fence(ID, epoch());
    }

    /** Returns the place that the folder was created with. */
    private Place restore(Daemon target, Fenced fenced) throws Exception {
        target.recovery().restore(ID, fenced, target.name, epoch());
        StoredVm vm = target.local.store().get("shop");
        Place place = vm.place();
        store.commit(new FailoverChange.CompleteFailover(ID, epoch()));
        vm.place(new Place(epoch(), Place.State.HERE, null));
        return place;
    }

    @Test
    void twoFailovers_keepAllDisks_onAHolderAndOnAnotherNode() throws Exception {
        assertThat(info(a)).isEqualTo(CheckpointInfo.NONE);
        awaitProtection(a, "b", "c");
        Daemon b = daemon("b");
        Checkpoint old = requireNonNull(a.service("c", CheckpointPeer.class).checkpoint(ID));
        a.stop();

        Fenced fenced = assign(b);
        assertThat(fenced.newest()).containsExactly("b", "c");
        assertThat(fenced.hasDiskData()).isTrue();
        assertThatThrownBy(() ->
                        a.service("c", CheckpointPeer.class)
                                .receive(ID, "a", old.epoch(), old, null))
                .hasMessageContaining("refuses the checkpoint of epoch " + old.epoch());
        long epoch = epoch();
        b.recovery().restore(ID, fenced, "b", epoch);
        assertThat(restore(b, fenced)).isEqualTo(new Place(epoch, Place.State.HERE, null));
        assertThat(b.local.get("shop").id()).isEqualTo(ID);
        assertThat(contents(b)).isEqualTo(contents(a));
        assertThat(b.local.volumes().get("db").labels()).containsEntry("owner", "test");

        writeAll(b);
        awaitProtection(b, "c");
        runUntil("the deletion of the VM's own copy", () -> !Files.exists(b.copy(ID)));
        b.stop();
        Daemon d = new Daemon("d");
        restore(d, assign(d));
        assertThat(contents(d)).isEqualTo(contents(b));
        assertThat(Files.size(d.local.store().path(ID).resolve("root.qcow2")))
                .isLessThan(16L * DiskUnits.UNIT);
    }

    @Test
    @SecondCase
    void idleVm_changesNeitherTheStateNorACopy_andRemovalDeletesTheCopies() throws Exception {
        awaitProtection(a, "b", "c");
        long index = store.current().index();
        byte[] root = Files.readAllBytes(daemon("b").copy(ID).resolve("root"));
        awaitProtection(a, "b", "c");
        assertThat(store.current().index()).isEqualTo(index);
        assertThat(daemon("b").copy(ID).resolve("root")).hasBinaryContent(root);

        a.local.store().remove(a.local.store().get(ID));
        store.commit(new VmChange.RemoveVm(ID, "a", epoch()));
        runUntil(
                "the deletion",
                () -> !Files.exists(daemon("b").copy(ID)) && !Files.exists(daemon("c").copy(ID)));
    }

    @Test
    @SecondCase
    void holderThatWasAway_catchesUp_orIsReplaced_andADrainedOneIsEmptied() throws Exception {
        awaitProtection(a, "b", "c");
        Daemon c = daemon("c");
        c.stop();
        writeAll(a);
        awaitProtection(a, "b");
        runUntil(
                "a report",
                () -> String.valueOf(info(a).problem()).contains("node 'c': it does not answer"));
        c.start();
        awaitProtection(a, "b", "c");

        c.stop();
        Daemon d = new Daemon("d");
        awaitProtection(a, "b", "d");
        c.start();
        runUntil("the deletion of the replaced copy", () -> !Files.exists(c.copy(ID)));

        store.commit(new MigrationChange.SetDrained("b", true));
        awaitProtection(a, "c", "d");
        runUntil("the deletion of the drained copy", () -> !Files.exists(daemon("b").copy(ID)));
        a.stop();
        restore(d, assign(d));
        assertThat(contents(d)).isEqualTo(contents(a));
    }

    @Test
    void drainedNode_becomesAHolder_whileNoOtherIsLeft() throws Exception {
        store.commit(new MigrationChange.SetDrained("b", true));
        awaitProtection(a, "c");
        daemon("c").stop();
        runUntil("the drained holder", () -> info(a).nodes().contains("b"));
    }

    @Test
    @SecondCase
    void holderWithAFullDisk_isReported_keepsItsCheckpoint_andCatchesUp() throws Exception {
        Path data = Files.createDirectories(DataFolder.of(daemon("c").home));
        assumeTrue(
                command(
                        "mount",
                        "-t",
                        "tmpfs",
                        "-o",
                        "size=160M,mode=700",
                        "tmpfs",
                        data.toString()),
                "only root can mount a tmpfs");
        try {
            daemon("c").stop(); // its socket is in that folder, too
            daemon("c").start();
            awaitProtection(a, "b", "c");
            Checkpoint before = a.service("c", CheckpointPeer.class).checkpoint(ID);
            Path ballast = data.resolve("ballast");
            assertThat(command("dd", "if=/dev/zero", "of=" + ballast, "bs=1M"))
                    .as("fills the disk")
                    .isFalse();
            writeAll(a);
            awaitProtection(a, "b");
            runUntil(
                    "a report",
                    () ->
                            String.valueOf(info(a).problem())
                                    .matches(".*node 'c'.*(space|are free).*"));
            assertThat(a.service("c", CheckpointPeer.class).fence(ID, epoch()))
                    .extracting(CheckpointPeer.Held::checkpoint)
                    .isEqualTo(before);
            Files.delete(ballast);
            awaitProtection(a, "b", "c");
            a.stop();
            restore(daemon("c"), assign(daemon("c")));
            assertThat(contents(daemon("c"))).isEqualTo(contents(a));
        } finally {
            stopAll();
            assertThat(command("umount", "--lazy", data.toString())).isTrue();
        }
    }

    private static boolean command(String... words) throws Exception {
        return new ProcessBuilder(words).start().waitFor() == 0;
    }

    @Test
    @SecondCase
    void holderThatHasFallenBehind_neverRestoresTheVm() throws Exception {
        awaitProtection(a, "b", "c");
        Daemon c = daemon("c");
        c.stop();
        writeAll(a);
        awaitProtection(a, "b");
        a.stop();
        daemon("b").stop();
        c.start();
        assertThatThrownBy(() -> assign(c))
                .hasMessageContaining("no recent checkpoint of the VM can be reached");

        daemon("b").start();
        Fenced fenced = c.recovery().fence(ID, epoch());
        assertThat(fenced.newest()).containsExactly("b");
        assertThat(fenced.older()).isEmpty();
        restore(c, fenced);
        assertThat(contents(c)).isEqualTo(contents(a));
    }

    @Test
    @SecondCase
    void damagedCopy_isReplacedByTheOtherHolders() throws Exception {
        awaitProtection(a, "b", "c");
        a.stop();
        Daemon b = daemon("b");
        Fenced fenced = assign(b);
        try (RandomAccessFile units =
                new RandomAccessFile(b.copy(ID).resolve("units").toFile(), "rw")) {
            units.seek(DiskUnits.UNIT);
            units.write(bytes(100));
        }
        restore(b, fenced);
        assertThat(contents(b)).isEqualTo(contents(a));
        assertThat(log).anyMatch(line -> line.contains("from node 'b': the checkpoint is damaged"));
    }

    @Test
    @SecondCase
    void restore_refusesToOverwrite_andContinuesAfterACrash() throws Exception {
        awaitProtection(a, "b", "c");
        Daemon b = daemon("b");
        Fenced fenced = assign(b);
        assertThatThrownBy(() -> b.recovery().restore(ID, fenced, "a", epoch()))
                .hasMessageContaining("has another copy of the VM");
        b.local.volumes().create("db", Map.of());
        assertThatThrownBy(() -> restore(b, fenced))
                .hasMessageContaining("has a volume 'db' of its own");
        b.local.volumes().remove("db");

        // The restore fails after the folder has appeared, where the volume would be created.
        Path volumes = DataFolder.of(b.home).resolve("volumes");
        FileTrees.deleteQuietly(volumes);
        Files.createSymbolicLink(volumes, Path.of("missing"));
        assertThatThrownBy(() -> restore(b, fenced)).isInstanceOf(CommandException.class);
        assertThat(requireNonNull(b.local.store().folder(ID)).place().state())
                .isEqualTo(Place.State.ARRIVING);
        Files.delete(volumes);
        restore(b, fenced);
        assertThat(contents(b)).isEqualTo(contents(a));
    }

    @Test
    @SecondCase
    void restoreThatIsGivenUp_leavesNeitherFolderNorVolume() throws Exception {
        awaitProtection(a, "b", "c");
        Daemon b = daemon("b");
        Fenced fenced = assign(b);
        // It fails at its last step, where the VM would get its name.
        Path names = Files.createDirectories(DataFolder.of(b.home).resolve("vms")).resolve("names");
        Files.createFile(names);
        assertThatThrownBy(() -> restore(b, fenced)).hasMessageContaining("cannot name the VM");
        assertThat(VolumePaths.disk(b.home, "db")).exists();

        store.commit(new FailoverChange.DeclineFailover(ID, epoch(), null));
        runUntil("the deletion", () -> b.local.store().folder(ID) == null);
        assertThat(b.local.volumes().find("db")).isNull();
    }

    /** Gives a holder what a runner would: a checkpoint of a stream, and some changes after it. */
    private void giveJournal(Daemon holder, int changes) throws IOException {
        Position start = new Position(new UUID(0, 0).toString(), 7);
        holder.stop();
        try (CheckpointCopy copy = CheckpointCopy.open(holder.copy(ID))) {
            Checkpoint old = requireNonNull(copy.checkpoint());
            Checkpoint next =
                    new Checkpoint(
                            old.name(),
                            old.epoch(),
                            old.sequence() + 1,
                            old.taken(),
                            old.metadata(),
                            old.spec(),
                            old.needsImage(),
                            old.contents(),
                            old.parts(),
                            old.lineage(),
                            new Checkpoint.Mark(start, Map.of("VOLUME:db", 4)));
            copy.begin(next, old.sequence(), epoch()).commit(() -> {}, () -> {});
            try (Journal.Writer writer = copy.append(start, epoch())) {
                for (int i = 0; i < changes; i++) {
                    // The second is to a disk that is no part.
                    DiskChange change =
                            new DiskChange(
                                    i == 1 ? 5 : 4,
                                    DiskChange.Kind.WRITE,
                                    i,
                                    1,
                                    new byte[] {(byte) (1 + i)});
                    DataInputStream in =
                            new DataInputStream(
                                    new ByteArrayInputStream(JournalFormat.encode(8 + i, change)));
                    writer.append(in.read(), in);
                }
                assertThat(writer.sync()).isEqualTo(7 + changes);
            }
        }
        holder.start();
    }

    @Test
    void failover_needsTheWholeQuorumOrAnOrder_andReplaysTheFurthestJournal() throws Exception {
        awaitProtection(a, "b", "c");
        a.stop();
        awaitNoFeeds();
        Daemon b = daemon("b");
        Daemon c = daemon("c");
        giveJournal(b, 3);
        giveJournal(c, 1);
        store.commit(
                new CheckpointChange.SetQuorum(
                        ID, "a", epoch(), 0, "runner", List.of("b", "c"), false));

        b.stop();
        assertThatThrownBy(() -> assign(c))
                .hasMessageContainingAll("only on node 'b'", "accepts the loss");
        store.commit(new FailoverChange.OrderFailover(ID, epoch(), false));
        assertThat(c.recovery().fence(ID, epoch()).loss(Instant.now()))
                .contains("may be lost", "node 'b'");

        b.start();
        Fenced fenced = c.recovery().fence(ID, epoch());
        assertThat(fenced.loss(Instant.now())).isNull();
        assertThat(fenced.newest()).containsExactly("b");
        assertThat(fenced.older()).isEmpty();
        restore(c, fenced);
        byte[] volume = Files.readAllBytes(VolumePaths.disk(c.home, "db"));
        assertThat(volume).startsWith(1, Files.readAllBytes(VolumePaths.disk(a.home, "db"))[1], 3);
    }

    /** Copies the files that a run of the VM on node "a" changes, from there or back. */
    private void backUp(boolean back) throws Exception {
        a.stop();
        awaitNoFeeds();
        Path vm = a.local.store().path(ID);
        for (Path file :
                List.of(
                        vm.resolve("root.qcow2"),
                        vm.resolve(Lineage.FILE),
                        folder.resolve("data.raw"),
                        folder.resolve("over.qcow2"),
                        VolumePaths.disk(a.home, "db"))) {
            Path copy = folder.resolve("backup-" + file.getFileName());
            Files.copy(back ? copy : file, back ? file : copy, StandardCopyOption.REPLACE_EXISTING);
        }
        a.start();
    }

    @Test
    @SecondCase
    void folderFromABackup_isOutdated_andOverwritesNoCheckpoint() throws Exception {
        awaitProtection(a, "b", "c");
        backUp(false);
        writeAll(a);
        awaitProtection(a, "b", "c");
        List<String> today = contents(a);

        backUp(true);

        runUntil(
                "a report",
                () -> String.valueOf(info(a).problem()).contains("older than a checkpoint"));
        assertThat(a.recovery().age(a.local.store().get(ID)))
                .isEqualTo(CheckpointRecovery.Age.OUTDATED);
        restore(daemon("b"), assign(daemon("b")));
        assertThat(contents(daemon("b"))).isEqualTo(today);
    }

    @Test
    @SecondCase
    void newerCheckpointOfAHolderThatWasAway_isSetAside_andBecomesAVm() throws Exception {
        awaitProtection(a, "b", "c");
        Daemon b = daemon("b");
        Daemon c = daemon("c");
        b.stop();
        backUp(false);
        writeAll(a);
        awaitProtection(a, "c");
        List<String> today = contents(a);
        c.stop();
        backUp(true);
        b.start();
        writeAll(a);
        awaitProtection(a, "b");

        c.start();
        awaitProtection(a, "b", "c");

        assertThat(AsideStore.of(b.home).list()).isEmpty();
        AsideStore.Copy copy = AsideStore.of(c.home).get("shop");
        StoredVm vm = new AsideRestore(c.home, copy).run("shop", Map.of("db", "shop-db"));
        assertThat(vm.id()).isNotEqualTo(ID);
        assertThat(contents(c)).isEqualTo(today);
        assertThat(c.local.volumes().get("shop-db").labels()).containsEntry("owner", "test");
        assertThat(AsideStore.of(c.home).list()).isEmpty();
    }

    @Test
    void folderWithoutItsRootDisk_isOutdated() throws Exception {
        awaitProtection(a, "b", "c");
        StoredVm vm = a.local.store().get(ID);
        a.stop();
        awaitNoFeeds();
        Files.delete(vm.folder().resolve("root.qcow2"));
        a.start();

        a.recovery().verify(vm);

        assertThat(a.recovery().age(vm)).isEqualTo(CheckpointRecovery.Age.OUTDATED);
    }

    @Test
    void boundOnTheLoss_makesTheNodePromiseOne() throws Exception {
        awaitProtection(a, "b", "c");
        Supplier<@Nullable Long> loss = () -> store.current().failovers().entry(ID).loss();
        assertThat(loss.get()).isNull();

        store.commit(new SettingChange.Configure("failover-max-loss", "60"));
        runUntil("no loss for a stopped VM", () -> Objects.equals(loss.get(), 0L));
        store.commit(new FailoverChange.SetWanted(ID, epoch(), 0, true));
        runUntil("a promise", () -> loss.get() instanceof Long seconds && seconds >= 6);
    }

    @Test
    void checkpointWithAFileOutsideItsVm_isRefused() throws Exception {
        awaitProtection(a, "b", "c");
        CheckpointPeer b = a.service("b", CheckpointPeer.class);
        Checkpoint good = requireNonNull(b.checkpoint(ID));
        UnlockedImage.Backing outside = new UnlockedImage.Backing("../other/base", ImageFormat.RAW);
        for (Checkpoint.Target target :
                List.of(
                        new Checkpoint.Target(
                                Checkpoint.Kind.FILE, "../x", ImageFormat.RAW, null, Map.of()),
                        new Checkpoint.Target(
                                Checkpoint.Kind.FILE,
                                "place.json",
                                ImageFormat.RAW,
                                null,
                                Map.of()),
                        new Checkpoint.Target(
                                Checkpoint.Kind.VOLUME, "a/b", ImageFormat.RAW, null, Map.of()),
                        new Checkpoint.Target(
                                Checkpoint.Kind.DISK, "x", ImageFormat.NBD, null, Map.of()),
                        new Checkpoint.Target(
                                Checkpoint.Kind.DISK, "x", ImageFormat.QCOW2, outside, Map.of()))) {
            Checkpoint bad =
                    new Checkpoint(
                            "shop",
                            epoch(),
                            1,
                            good.taken(),
                            good.metadata(),
                            good.spec(),
                            false,
                            good.contents(),
                            List.of(new Checkpoint.Part(target, 0, "")),
                            null,
                            null);
            assertThatThrownBy(() -> b.receive(ID, "a", epoch(), bad, null))
                    .hasMessageContaining("invalid name or format");
        }
    }

    @Test
    void lineageThatCannotBeStored_isAWarning_andCheckpointsContinue() throws Exception {
        awaitProtection(a, "b", "c");
        StoredVm vm = a.local.store().get(ID);
        a.stop();
        awaitNoFeeds();
        Ancestry ancestry = new Ancestry(a.cluster());
        ancestry.verify(vm);
        long stored = Lineage.read(vm).number();
        Files.delete(vm.folder().resolve(Lineage.FILE));
        Files.createDirectories(vm.folder().resolve(Lineage.FILE).resolve("inside"));

        assertThat(ancestry.advance(vm).number()).isEqualTo(stored + 1);

        assertThat(a.local.store().journal().warnings(vm))
                .singleElement()
                .extracting(VmDetails.Warning::message)
                .asString()
                .contains("VM 'shop': cannot record the lineage", "may count as outdated");
    }
}
