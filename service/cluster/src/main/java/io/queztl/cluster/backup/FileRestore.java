package io.queztl.cluster.backup;

import io.queztl.api.backup.BackupFile;
import io.queztl.api.backup.BackupPath;
import io.queztl.api.spec.DiskVolumes;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VolumePaths;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.Home;
import io.queztl.cluster.checkpoint.CheckpointPlan;
import io.queztl.cluster.migration.FolderSurvey;
import io.queztl.images.disk.DiskImage;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.ImageOptions;
import io.queztl.images.disk.Images;
import io.queztl.images.disk.LayeredImage;
import io.queztl.images.disk.UnlockedImage;
import io.queztl.images.tar.TarWriter;
import io.queztl.images.tree.FileNode;
import io.queztl.store.backup.DamagedBackupException;
import io.queztl.store.backup.Manifest;
import io.queztl.store.backup.Repository;
import io.queztl.store.backup.StoredDisk;
import io.queztl.store.backup.StoredFiles;
import io.queztl.store.backup.StreamReader;
import io.queztl.store.checkpoint.Checkpoint;
import io.queztl.store.vm.VmStore;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.ShareConfig;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Lists and archives single files of a backup, and reads only what those need. */
final class FileRestore implements AutoCloseable {
    /** The parts that can be a VM's root disk; an earlier one supersedes a later. */
    private static final List<String> ROOTS =
            List.of(
                    "restored/root.qcow2",
                    FolderSurvey.PERSISTENT_DISK,
                    BackupPlan.SHARED_ROOT,
                    "root.qcow2");

    /** A list of more would not fit a message. */
    private static final int MAX_LISTED = 200_000;

    private final Home home;
    private final Repository repository;
    private final BackupPath wanted;
    private @Nullable DiskImage disk;
    private @Nullable Path work;

    /** A path in a volume or on a disk. */
    private record Location(String source, String path) {}

    FileRestore(Home home, Repository repository, BackupPath wanted) {
        this.home = home;
        this.repository = repository;
        this.wanted = wanted;
    }

    List<BackupFile> list(boolean recursive, BackupChoice choice, Consumer<String> warnings)
            throws IOException {
        List<BackupFile> files = new ArrayList<>();
        visit(
                recursive,
                choice,
                warnings,
                (below, file, _) -> {
                    if (files.size() == MAX_LISTED) {
                        throw new IOException(
                                "there are more than %d files; list a smaller folder"
                                        .formatted(MAX_LISTED));
                    }
                    if (!below.isEmpty() || file.kind() != FileNode.Kind.DIRECTORY) {
                        files.add(describe(join(wanted.path(), text(below)), file));
                    }
                });
        return files;
    }

    private static BackupFile describe(String path, FileNode file) {
        String type =
                switch (file.kind()) {
                    case FILE -> "file";
                    case DIRECTORY -> "folder";
                    case SYMBOLIC_LINK -> "link";
                    case CHARACTER_DEVICE, BLOCK_DEVICE, FIFO, SOCKET -> "special";
                };
        return new BackupFile(
                path,
                type,
                file.size(),
                "%04o".formatted(file.permissions()),
                Instant.ofEpochSecond(file.seconds()),
                file.target().isEmpty() ? null : text(file.target()));
    }

    void archive(OutputStream out, BackupChoice choice, Consumer<String> warnings)
            throws IOException {
        TarWriter tar = new TarWriter(out);
        List<String> special = new ArrayList<>();
        visit(
                true,
                choice,
                warnings,
                (below, file, content) -> {
                    if (!tar.add(join(bytes(wanted.topName()), below), file, content::copy)) {
                        special.add(below);
                    }
                });
        if (special.contains("")) {
            throw new IOException("%s is a device, FIFO or socket".formatted(wanted.path()));
        }
        if (!special.isEmpty()) {
            warnings.accept("%d devices, FIFOs or sockets are left out".formatted(special.size()));
        }
        tar.finish();
        out.flush();
    }

    private static String join(String folder, String below) {
        return below.isEmpty() || folder.endsWith("/") ? folder + below : folder + "/" + below;
    }

    private static String bytes(String text) {
        return new String(text.getBytes(StandardCharsets.UTF_8), StandardCharsets.ISO_8859_1);
    }

    private static String text(String bytes) {
        return new String(bytes.getBytes(StandardCharsets.ISO_8859_1), StandardCharsets.UTF_8);
    }

    private void visit(
            boolean recursive,
            BackupChoice choice,
            Consumer<String> warnings,
            StoredFiles.Visitor visitor)
            throws IOException {
        Manifest.Vm vm = choice.of(wanted.backup()).vm();
        Location location =
                wanted.source() instanceof String source
                        ? new Location(source, wanted.path())
                        : locate(vm, recursive ? warnings : _ -> {});
        if (!open(vm, location.source()).visit(bytes(location.path()), recursive, visitor)) {
            throw new CommandException(
                    ErrorCode.NOT_FOUND,
                    "backup '%s' has no %s in '%s'; 'queztl backup files' lists what it has."
                            .formatted(wanted.backup(), location.path(), location.source()));
        }
    }

    /** Finds the volume that was mounted nearest above the guest's path, or else the root disk. */
    private Location locate(Manifest.Vm vm, Consumer<String> warnings) throws IOException {
        VmSpec spec = VmRestore.read(new JsonEdit(vm.spec()), home);
        String path = wanted.path().replaceFirst("/*$", "/");
        SortedMap<String, Location> above = new TreeMap<>();
        for (DeviceConfig device : spec.devices()) {
            String volume =
                    switch (device) {
                        case ShareConfig share -> VolumePaths.nameAround(share.folder());
                        case DiskConfig each -> DiskVolumes.localName(each, home);
                        default -> null;
                    };
            String key = VmSpec.mountKey(device);
            if (volume == null || key.isEmpty()) {
                continue;
            }
            String mount = spec.mounts().getOrDefault(key, "/mnt/" + key).replaceFirst("/*$", "/");
            if (path.startsWith(mount)) {
                String inside =
                        device instanceof ShareConfig share && share.subpath() != null
                                ? "/" + share.subpath() + "/"
                                : "/";
                above.put(mount, new Location(volume, inside + path.substring(mount.length())));
            } else if (mount.startsWith(path)) {
                warnings.accept(
                        "volume '%s' is left out; name its path %s".formatted(volume, mount));
            }
        }
        if (!above.isEmpty()) {
            return above.lastEntry().getValue();
        }
        List<String> disks = disks(vm);
        return new Location(
                Stream.concat(ROOTS.stream().filter(disks::contains), disks.stream())
                        .findFirst()
                        .orElse("/"),
                wanted.path());
    }

    private static List<String> disks(Manifest.Vm vm) {
        return vm.parts().stream()
                .map(part -> part.part().target())
                .filter(target -> target.kind() == Checkpoint.Kind.DISK)
                .map(Checkpoint.Target::name)
                .toList();
    }

    private StoredFiles open(Manifest.Vm vm, String source) throws IOException {
        for (Manifest.Folder folder : vm.folders()) {
            if (folder.name().equals(source)) {
                return StoredFiles.of(repository, folder);
            }
        }
        for (Manifest.Part part : vm.parts()) {
            Checkpoint.Target target = part.part().target();
            if (target.kind() != Checkpoint.Kind.FILE && target.name().equals(source)) {
                disk =
                        new StoredDisk(
                                new StreamReader(repository, part.data(), part.part().size()),
                                backing(vm, target));
                return StoredFiles.of(disk);
            }
        }
        throw new CommandException(
                ErrorCode.NOT_FOUND,
                "backup '%s' has no volume or disk '%s'; --source takes one of %s."
                        .formatted(
                                wanted.backup(),
                                source,
                                Stream.concat(vm.volumes().stream(), disks(vm).stream()).toList()));
    }

    /**
     * Raw and layered disks are read in the backup. One of qcow2, as from a snapshot, is restored
     * first.
     */
    private @Nullable DiskImage backing(Manifest.Vm vm, Checkpoint.Target target)
            throws IOException {
        if (!(target.backing() instanceof UnlockedImage.Backing backing)) {
            return null;
        }
        VmRestore.requireValid(CheckpointPlan.isValid(target, vm.contents().keySet()));
        String name = Path.of(target.name()).resolveSibling(backing.name()).toString();
        if (backing.format() == ImageFormat.RAW) {
            return content(vm, name);
        }
        if (backing.format() == ImageFormat.LAYERS) {
            return LayeredImage.open(name, ending -> content(vm, name + ending));
        }
        work = VmStore.of(home).workFolder();
        VmRestore.write(repository, vm.contents(), work);
        return Images.open(work.resolve(name), backing.format(), new ImageOptions(true, true));
    }

    private DiskImage content(Manifest.Vm vm, String name) throws IOException {
        if (!(vm.contents().get(name) instanceof Manifest.Fixed file)) {
            throw new DamagedBackupException("it lacks a file of a disk");
        }
        return new StoredDisk(new StreamReader(repository, file.data(), file.size()), null);
    }

    @Override
    public void close() throws IOException {
        try {
            if (disk != null) {
                disk.close();
            }
        } finally {
            if (work != null) {
                FileTrees.deleteQuietly(work);
            }
        }
    }
}
