package io.queztl.store.snapshot;

import io.queztl.api.spec.Guest;
import io.queztl.api.spec.PublishedPorts;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.Home;
import io.queztl.base.files.WorkFolder;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.Images;
import io.queztl.linux.DataMap;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.LinuxException;
import io.queztl.linux.Names;
import io.queztl.linux.Reasons;
import io.queztl.linux.SparseCopy;
import io.queztl.store.vm.VmFile;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.snapshot.SavedMachine;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The folder {@code restored} of a persistent VM that was restored, forked or rolled back ({@code
 * docs/formats/vms.md}). It has hard links to the files of the snapshot, so the VM does not depend
 * on the snapshot store, and the overlays that the guest writes.
 *
 * <p>While {@code resume.json} exists, a start resumes the saved memory. The runner deletes that
 * file before the guest can write to a disk, because the memory no longer matches the disks then.
 * Later starts boot from the overlays. A rollback replaces the whole folder in one rename.
 */
public final class RestoredState {
    private static final String FOLDER = "restored";
    private static final String SNAPSHOT = "snapshot";
    private static final String RESUME = "resume.json";
    private static final String ROOT = "root.qcow2";

    /** Outside the folder, because it is about the definition, which a rollback keeps. */
    private static final String UNTRUSTED = "untrusted";

    private static final String OVERLAYS = "overlays.json";
    private static final String WORK = ".restored-";

    private final Path vmFolder;
    private final Path folder;

    /**
     * How the next start resumes.
     *
     * @param identity the name that the guest takes, with new MAC addresses and a new machine id;
     *     null if it stays as it was saved
     * @param ports the host ports of the VM's last run, in the syntax of {@code --publish}
     * @param rollback whether the VM's definition is its own, and not derived from the snapshot
     */
    public record Resume(@Nullable String identity, List<String> ports, boolean rollback) {
        /** For a guest that keeps the size of its snapshot. */
        public Resume(@Nullable String identity, List<String> ports) {
            this(identity, ports, false);
        }
    }

    /**
     * Which disks have an overlay, once the VM's disks are no longer those of its snapshot.
     *
     * @param disks the location in the definition for each overlay's index; empty if it has none
     */
    public record Overlays(List<String> disks) {}

    private RestoredState(Path vmFolder) {
        this.vmFolder = vmFolder;
        folder = vmFolder.resolve(FOLDER);
    }

    /** Returns the state in the folder of a VM; it need not exist. */
    public static RestoredState of(Path vmFolder) {
        return new RestoredState(vmFolder);
    }

    /** Returns the path of a disk of the definition, relative to the VM's folder. */
    static String disk(int index) {
        return FOLDER + "/" + overlayName(index);
    }

    /** The root disk has the index -1. */
    private static String overlayName(int index) {
        return index < 0 ? ROOT : "disk" + index + ".qcow2";
    }

    private static int firstIndex(Guest guest) {
        return CloneSpec.hasRootDisk(guest) ? -1 : 0;
    }

    /** Returns whether the VM comes from a snapshot. */
    public boolean exists() {
        return Files.isDirectory(folder);
    }

    /** Returns the path of the root disk, which exists if the guest is an image or Debian. */
    public Path rootDisk() {
        return folder.resolve(ROOT);
    }

    /** Returns the folder with the VM's links to the files of its snapshot. */
    public Path snapshot() {
        return folder.resolve(SNAPSHOT);
    }

    /** Returns whether the next start resumes instead of booting. */
    public boolean willResume() {
        return Files.exists(folder.resolve(RESUME));
    }

    /**
     * Fills the folder of a new VM, which the caller syncs and publishes.
     *
     * @param snapshot the folder of the snapshot
     * @param guest of the VM's definition
     */
    public void create(Path snapshot, VmSpec saved, Guest guest, Resume resume) throws IOException {
        fill(folder, snapshot, saved, guest, resume);
    }

    /** Prepares a rollback, which changes nothing until it is committed. The VM may be running. */
    public Replacement prepare(Path snapshot, VmSpec saved, Guest guest, Resume resume)
            throws IOException {
        Replacement replacement = new Replacement(WorkFolder.make(vmFolder, WORK));
        try {
            fill(replacement.part, snapshot, saved, guest, resume);
            DurableFiles.syncTree(replacement.part);
            return replacement;
        } catch (IOException | RuntimeException e) {
            replacement.close();
            throw e;
        }
    }

    /** A complete state that is not the VM's yet. Closing deletes the state that is not in use. */
    public final class Replacement implements AutoCloseable {
        private final Path work;
        private final Path part;

        private Replacement(Path work) {
            this.work = work;
            part = work.resolve(FOLDER);
        }

        /** Makes it the VM's state, atomically. The caller holds the VM's lock. */
        public void commit() throws IOException {
            if (!exists()) {
                DurableFiles.move(part, folder);
                return;
            }
            try {
                Names.exchange(part.toString(), folder.toString());
            } catch (LinuxException e) {
                throw new IOException(e.getMessage(), e);
            }
            DurableFiles.syncFolder(vmFolder);
        }

        /** Undoes a commit whose guest has not resumed. The caller holds the VM's lock. */
        public void revert() throws IOException {
            if (Files.exists(part)) {
                commit();
            } else {
                DurableFiles.move(folder, part);
            }
        }

        @Override
        public void close() {
            FileTrees.deleteQuietly(work);
        }
    }

    private static void fill(Path target, Path snapshot, VmSpec saved, Guest guest, Resume resume)
            throws IOException {
        Path links = Files.createDirectories(target.resolve(SNAPSHOT));
        SnapshotStore.Place before = SnapshotStore.Place.of(snapshot);
        try (DirectoryStream<Path> files = Files.newDirectoryStream(snapshot)) {
            for (Path file : files) {
                if (!DataMap.isMap(file)) {
                    SparseCopy.linkOrCopy(file, links.resolve(file.getFileName()));
                }
            }
        } catch (NoSuchFileException e) {
            before = null;
        }
        if (before == null || !before.equals(SnapshotStore.Place.of(snapshot))) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "snapshot '%s' was deleted or replaced during the restore; try again."
                            .formatted(snapshot.getFileName()));
        }
        SavedMachine machine = SavedMachine.in(links);
        List<DiskConfig> disks = saved.devices(DiskConfig.class);
        try {
            for (int i = 0; i < disks.size(); i++) {
                if (SavedMachine.has(disks.get(i))) {
                    Path overlay = target.resolve(overlayName(i + firstIndex(guest)));
                    Path base = machine.diskFile(i);
                    Images.createOverlay(overlay, base);
                    Images.rebase(overlay, SNAPSHOT + "/" + base.getFileName());
                    Images.record(overlay, ImageFormat.QCOW2);
                }
            }
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "snapshot '%s' cannot be restored: %s."
                            .formatted(snapshot.getFileName(), Reasons.withFile(e)),
                    e);
        }
        VmFile.write(target.resolve(RESUME), resume);
    }

    /** Returns whether the next start completes a rollback. */
    public boolean willRollBack() throws IOException {
        return willResume() && VmFile.read(folder.resolve(RESUME), Resume.class).rollback();
    }

    /** Returns the spec of the run that resumes; {@link #willResume} must be true. */
    public VmSpec resumeSpec(VmSpec definition, Home home) throws IOException {
        Resume resume = VmFile.read(folder.resolve(RESUME), Resume.class);
        return CloneSpec.resumed(
                definition,
                SnapshotManifest.read(snapshot(), home),
                snapshot(),
                resume.identity(),
                PublishedPorts.parse(resume.ports()));
    }

    /** Returns the devices of the run that resumes, with the VM's overlays as their disks. */
    public List<DeviceConfig> resumeDevices(List<DeviceConfig> saved, Guest origin) {
        List<DeviceConfig> devices = new ArrayList<>(saved);
        int index = firstIndex(origin);
        for (int i = 0; i < devices.size(); i++) {
            if (devices.get(i) instanceof DiskConfig disk) {
                Path overlay = folder.resolve(overlayName(index++));
                devices.set(i, SavedMachine.has(disk) ? disk.overlaid(overlay.toString()) : disk);
            }
        }
        return devices;
    }

    /** Records that the guest resumes now, so that later starts boot. */
    public void markResumed() throws IOException {
        DurableFiles.delete(folder.resolve(RESUME));
    }

    /**
     * Returns the spec of a run that boots, with the VM's overlays in place of its disks.
     *
     * @throws IOException if the image under one of them has been modified
     */
    public VmSpec bootSpec(VmSpec definition) throws IOException {
        int first = firstIndex(definition.guest());
        if (first < 0) {
            checkBase(0);
        }
        List<String> overlays = overlays(definition);
        for (DiskConfig disk : definition.devices(DiskConfig.class)) {
            if (overlays.contains(disk.location())) {
                checkBase(overlays.indexOf(disk.location()) - first);
            }
        }
        return withOverlays(definition).booting(CloneSpec.onOwnRoot(definition.guest(), null));
    }

    /** Returns a definition with the VM's overlays, if it has any, in place of its disks. */
    public VmSpec withOverlays(VmSpec definition) throws IOException {
        if (!exists()) {
            return definition;
        }
        List<String> overlays = overlays(definition);
        List<DeviceConfig> devices = new ArrayList<>(definition.devices());
        for (int i = 0; i < devices.size(); i++) {
            if (devices.get(i) instanceof DiskConfig disk && overlays.contains(disk.location())) {
                int index = overlays.indexOf(disk.location());
                devices.set(i, disk.overlaid(folder.resolve(overlayName(index)).toString()));
            }
        }
        return definition.toBuilder().devices(devices).build();
    }

    private List<String> overlays(VmSpec definition) throws IOException {
        return Files.exists(folder.resolve(OVERLAYS))
                ? pinned()
                : definition.devices(DiskConfig.class).stream()
                        .map(disk -> isOwn(disk) || isReplaced(disk) ? disk.location() : "")
                        .toList();
    }

    private List<String> pinned() throws IOException {
        return VmFile.read(folder.resolve(OVERLAYS), Overlays.class).disks();
    }

    /**
     * Records which disk has which overlay. It must precede each change of the definition's disks.
     */
    public void pinOverlays(VmSpec definition) throws IOException {
        if (exists()) {
            List<String> present =
                    definition.devices(DiskConfig.class).stream()
                            .map(DiskConfig::location)
                            .toList();
            VmFile.write(
                    folder.resolve(OVERLAYS),
                    new Overlays(
                            overlays(definition).stream()
                                    .map(each -> present.contains(each) ? each : "")
                                    .toList()));
        }
    }

    /**
     * Returns the overlay that a disk had at the last {@link #pinOverlays}; null if it had none.
     */
    public @Nullable Path pinnedOverlay(DiskConfig disk) throws IOException {
        int index = exists() ? pinned().indexOf(disk.location()) : -1;
        return index < 0 ? null : folder.resolve(overlayName(index));
    }

    /** Returns whether the VM has an overlay in place of a disk of its definition. */
    public boolean hasOverlay(DiskConfig disk) {
        try {
            return exists()
                    && (Files.exists(folder.resolve(OVERLAYS))
                            ? pinned().contains(disk.location())
                            : isOwn(disk) || isReplaced(disk));
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "cannot read %s: %s; restore the file, or roll the VM back."
                            .formatted(folder.resolve(OVERLAYS), Reasons.of(e)),
                    e);
        }
    }

    private void checkBase(int savedIndex) throws IOException {
        Images.checkChain(SavedMachine.in(snapshot()).diskFile(savedIndex));
    }

    private static boolean isOwn(DiskConfig disk) {
        return disk.location().startsWith(FOLDER + "/disk");
    }

    /**
     * Returns whether a rollback puts the VM's own copy in place of a disk of the user. A read-only
     * or throw-away disk holds nothing that the guest wrote, so the next boot uses the original.
     */
    public static boolean isReplaced(DiskConfig disk) {
        return !isOwn(disk) && !disk.readOnly() && !disk.snapshot();
    }

    /** Returns whether the VM may boot the kernel and initrd files that its definition names. */
    public boolean isTrusted() {
        return !Files.exists(untrustedMarker());
    }

    /** Returns the file whose presence makes the VM untrusted. */
    public Path untrustedMarker() {
        return vmFolder.resolve(UNTRUSTED);
    }

    /** Records that a new VM's definition comes from a snapshot that is not trusted. */
    public void markUntrusted() throws IOException {
        Files.createFile(untrustedMarker());
    }

    /**
     * Frees the saved memory once it has been resumed, and what an interrupted rollback has left.
     * The caller holds the VM's lock, and the guest is not running.
     */
    public void trim() {
        if (!exists() || willResume()) {
            return;
        }
        try {
            for (Path file : memoryFiles()) {
                Files.delete(file);
                Files.deleteIfExists(DataMap.beside(file));
            }
            WorkFolder.clean(vmFolder, WORK);
        } catch (IOException e) {
            FileTrees.reportLeftover(vmFolder, e);
        }
    }

    /** Returns the files of the saved memory, which only the run that resumes it needs. */
    public List<Path> memoryFiles() throws IOException {
        List<Path> all = new ArrayList<>();
        if (exists()) {
            try (DirectoryStream<Path> files =
                    Files.newDirectoryStream(
                            snapshot(), "{memory,power-on,gpu,volume,output,used}*")) {
                files.forEach(all::add);
            }
        }
        return all;
    }
}
