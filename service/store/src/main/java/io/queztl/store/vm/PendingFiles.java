package io.queztl.store.vm;

import io.queztl.api.spec.ContainerSetup.Archive;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.json.FormatVersion;
import io.queztl.base.json.Json;
import io.queztl.base.json.RecordJson;
import io.queztl.images.disk.ImageFormat;
import io.queztl.linux.DurableFiles;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DiskConfig;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * Files that are copied into a stopped VM: tar archives, which the guest unpacks at its next start,
 * before its command. They are concatenated on an extra disk for that run.
 */
public final class PendingFiles {
    /** The serial number by which the guest finds the disk. */
    public static final String SERIAL = "queztl-files";

    /** The alignment of an archive, and the unit in which the guest reads. */
    public static final int BLOCK = 1 << 16;

    private static final String DISK = "files";
    private static final String LIST = "files.json";

    /** The pending archives, in order. */
    public record Archives(List<Archive> archives) {}

    private PendingFiles() {}

    /**
     * Adds an archive.
     *
     * @param path of a folder in the guest, which is created if it is missing
     * @param tar the whole archive
     * @throws CommandException if the VM is running, or the host cannot store the archive
     */
    public static void add(StoredVm vm, String path, InputStream tar) {
        if (!path.startsWith("/") || path.indexOf('\0') >= 0) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT, "'%s' is not an absolute path.".formatted(path));
        }
        try (VmLock _ = VmLock.take(vm);
                FileChannel disk =
                        FileChannel.open(
                                vm.folder().resolve(DISK),
                                StandardOpenOption.CREATE,
                                StandardOpenOption.WRITE)) {
            List<Archive> all = new ArrayList<>(list(vm));
            long start = all.isEmpty() ? 0 : all.getLast().start() + all.getLast().length();
            disk.truncate(start * BLOCK);
            disk.position(start * BLOCK);
            OutputStream out = Channels.newOutputStream(disk);
            long bytes = tar.transferTo(out);
            // Two blocks of zeroes end an archive; some programs leave them out.
            long length = (bytes + 1024 + BLOCK - 1) / BLOCK;
            out.write(new byte[(int) (length * BLOCK - bytes)]);
            all.add(new Archive(path, start, length));
            disk.force(true);
            DurableFiles.write(
                    vm.folder().resolve(LIST),
                    Json.write(FormatVersion.first(RecordJson.PLAIN.write(new Archives(all)))));
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "cannot store the files for VM '%s': %s.".formatted(vm.title(), e.getMessage()),
                    e);
        }
    }

    /** Returns the archives for the next start. */
    public static List<Archive> list(StoredVm vm) throws IOException {
        Path list = vm.folder().resolve(LIST);
        if (!Files.exists(list)) {
            return List.of();
        }
        try {
            if (!(Json.parse(Files.readString(list)) instanceof Map<?, ?> members)) {
                return List.of();
            }
            if (FormatVersion.refusal(members) instanceof String refusal) {
                throw new IOException(list + " " + refusal);
            }
            return RecordJson.PLAIN.read(Archives.class, members).archives();
        } catch (Json.SyntaxException | RecordJson.ShapeException e) {
            throw new IOException("%s is damaged".formatted(list), e);
        }
    }

    /** Gives a new VM the pending archives of another. */
    public static void copy(StoredVm from, StoredVm to) throws IOException {
        if (!list(from).isEmpty()) {
            for (String name : List.of(LIST, DISK)) {
                Files.copy(from.folder().resolve(name), to.folder().resolve(name));
            }
        }
    }

    /** Opens one of the pending archives. */
    public static InputStream open(StoredVm vm, Archive archive) throws IOException {
        return Channels.newInputStream(
                FileChannel.open(vm.folder().resolve(DISK)).position(archive.start() * BLOCK));
    }

    /** Returns a spec whose guest unpacks the pending archives. */
    public static VmSpec addTo(VmSpec spec, StoredVm vm) throws IOException {
        List<Archive> archives = list(vm);
        if (archives.isEmpty() || !(spec.guest() instanceof Guest.Image image)) {
            return spec;
        }
        List<DeviceConfig> devices = new ArrayList<>(spec.devices());
        devices.add(
                new DiskConfig(
                        vm.folder().resolve(DISK).toString(),
                        ImageFormat.RAW,
                        true,
                        SERIAL,
                        false,
                        false,
                        false));
        return spec.with(
                spec.name(), image.with(image.surroundings().unpacking(archives)), devices);
    }

    /** Returns whether a machine has the disk that {@link #addTo} adds. */
    public static boolean isAttached(VmSpec spec, StoredVm vm) {
        String location = vm.folder().resolve(DISK).toString();
        return spec.devices(DiskConfig.class).stream()
                .anyMatch(disk -> disk.location().equals(location));
    }

    /** Deletes the archives once the guest has unpacked them. */
    public static void done(StoredVm vm) throws IOException {
        DurableFiles.delete(vm.folder().resolve(LIST));
        Files.deleteIfExists(vm.folder().resolve(DISK));
    }
}
