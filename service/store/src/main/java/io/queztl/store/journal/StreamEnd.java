package io.queztl.store.journal;

import io.queztl.api.control.Mirroring.Position;
import io.queztl.linux.DurableFiles;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmFile;
import io.queztl.store.vm.VmRun;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Where the stream of a VM's changes stood when its disks were closed. The next start continues it
 * if they are untouched, so its flushes need not wait until all data has been compared.
 *
 * @param run the number of the run that has ended
 * @param disks the numbers of the disks in that stream, by their {@link #stamp}s
 */
public record StreamEnd(Position position, long run, Map<String, Integer> disks) {
    /** The file in the VM's folder. */
    public static final String FILE = ".stream.json";

    /** Returns a text that changes when a file is written or replaced. */
    public static String stamp(Path file) throws IOException {
        BasicFileAttributes status = Files.readAttributes(file, BasicFileAttributes.class);
        return "%s %d %s".formatted(status.fileKey(), status.size(), status.lastModifiedTime());
    }

    /** Returns that of a VM's last run; null if it has none. */
    public static @Nullable StreamEnd read(StoredVm vm) {
        try {
            StreamEnd end = VmFile.read(vm.folder().resolve(FILE), StreamEnd.class);
            return vm.run() instanceof VmRun last && last.number() == end.run ? end : null;
        } catch (IOException e) {
            return null; // a new stream begins
        }
    }

    /** Stores it. */
    public void write(StoredVm vm) throws IOException {
        VmFile.write(vm.folder().resolve(FILE), this);
    }

    /** Durably keeps any later start from continuing the stream. */
    public static void delete(StoredVm vm) throws IOException {
        Path file = vm.folder().resolve(FILE);
        if (Files.exists(file)) {
            boolean _ = DurableFiles.delete(file);
        }
    }
}
