package io.queztl.vmm.snapshot;

import io.queztl.linux.DurableFiles;
import io.queztl.machine.compute.ComputeService;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.zip.CRC32C;

/**
 * The file {@code gpu} of a saved machine: sessions and device memory (docs/formats/compute.md).
 */
final class SavedGpu {
    private final Path file;

    SavedGpu(Path folder) {
        file = folder.resolve("gpu");
    }

    void write(ComputeService gpu) throws IOException {
        try (OutputStream out = Files.newOutputStream(file, StandardOpenOption.CREATE_NEW)) {
            gpu.save(out);
        }
    }

    /** Makes the file durable, if the machine has one. */
    void force() throws IOException {
        if (Files.exists(file)) {
            DurableFiles.sync(file);
        }
    }

    void load(ComputeService gpu) throws IOException {
        try (InputStream in = Files.newInputStream(file)) {
            gpu.load(in);
        } catch (IOException e) {
            throw SavedMachine.fault(file, e);
        }
    }

    void copyTo(Path folder) throws IOException {
        if (Files.exists(file)) {
            SavedGpu copy = new SavedGpu(folder);
            Files.copy(file, copy.file);
            copy.force();
        }
    }

    /** Compares the file, if the machine has one, with the checksum at its end. */
    void check() throws IOException {
        if (!Files.exists(file)) {
            return;
        }
        CRC32C checksum = new CRC32C();
        try (InputStream in = Files.newInputStream(file)) {
            for (long left = Files.size(file) - Integer.BYTES; left > 0; left -= 1 << 20) {
                checksum.update(in.readNBytes((int) Math.min(left, 1 << 20)));
            }
            byte[] stated = in.readAllBytes();
            if (stated.length != Integer.BYTES
                    || ByteBuffer.wrap(stated).getInt() != (int) checksum.getValue()) {
                throw new IOException("'gpu' is damaged: its checksum is wrong");
            }
        }
    }
}
