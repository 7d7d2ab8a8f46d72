package io.queztl.store.snapshot;

import io.queztl.store.vm.OutputLog;
import io.queztl.store.vm.OutputReader;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmFile;
import io.queztl.vmm.snapshot.SavedMachine;
import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.zip.CRC32C;
import java.util.zip.CheckedInputStream;
import org.jspecify.annotations.Nullable;

/**
 * What a ready snapshot or a Docker checkpoint has beside the files of a snapshot ({@code
 * docs/formats/saved-containers.md}).
 *
 * @param container the id of the container that was saved; null for a twin
 * @param image the id of its image
 * @param hostName its host name
 * @param networks the names of its networks
 * @param volumes the tags of the shares whose files were saved
 * @param checksums the CRC-32C of each file that has none of its own, by name
 */
public record SavedContainer(
        @Nullable String container,
        String image,
        String hostName,
        List<String> networks,
        List<String> volumes,
        Map<String, Long> checksums) {
    private static final String FILE = "saved.json";
    private static final String OUTPUT = "output";
    private static final String FETCHED = "fetched";
    private static final String SUMMED = "output|learnt-\\w+|volume\\d+|disk\\d+\\.qcow2";
    private static final int MAX_OUTPUT = 16 << 20;

    /** Whether a snapshot's folder is that of a saved container. */
    public static boolean isIn(Path folder) {
        return Files.exists(folder.resolve(FILE));
    }

    /** Records that a ready snapshot has come from a registry. */
    public static void markFetched(Path folder) throws IOException {
        Files.createFile(folder.resolve(FETCHED));
    }

    /** Whether a ready snapshot was made on another host. */
    public static boolean isFetched(Path folder) {
        return Files.exists(folder.resolve(FETCHED));
    }

    /** Reads the record in a snapshot's folder. */
    public static SavedContainer read(Path folder) throws IOException {
        return VmFile.read(folder.resolve(FILE), SavedContainer.class);
    }

    /** Writes this record. */
    public void write(Path folder) throws IOException {
        VmFile.write(folder.resolve(FILE), this);
    }

    /** Returns the {@code TreeFile} of one of the {@link #volumes}. */
    public static Path volume(Path folder, int index) {
        return folder.resolve("volume" + index);
    }

    /** Computes the {@link #checksums}. They leave out the image's disk, which is only linked. */
    public static Map<String, Long> checksumsOf(Path folder) throws IOException {
        Map<String, Long> sums = new TreeMap<>();
        try (DirectoryStream<Path> files = Files.newDirectoryStream(folder)) {
            for (Path file : files) {
                String name = String.valueOf(file.getFileName());
                if (name.matches(SUMMED)) {
                    try (CheckedInputStream in =
                            new CheckedInputStream(Files.newInputStream(file), new CRC32C())) {
                        in.transferTo(OutputStream.nullOutputStream());
                        sums.put(name, in.getChecksum().getValue());
                    }
                }
            }
        }
        return sums;
    }

    /** Reads all files, and fails if one is damaged. */
    public static void verify(Path folder) throws IOException {
        if (!read(folder).checksums.equals(checksumsOf(folder))
                || !SavedMachine.in(folder).isWhole()) {
            throw new IOException("one of its files is missing or damaged");
        }
    }

    /** Saves what a container's command has printed. */
    public static void writeOutput(StoredVm vm, Path folder) throws IOException {
        try (OutputReader log = new OutputReader(vm);
                DataOutputStream out =
                        new DataOutputStream(
                                new BufferedOutputStream(
                                        Files.newOutputStream(folder.resolve(OUTPUT))))) {
            while (log.next() instanceof OutputLog.Frame frame) {
                out.write(frame.kind() == OutputLog.Kind.OUTPUT ? 1 : 2);
                out.writeInt(frame.data().length);
                out.write(frame.data());
                if (out.size() > MAX_OUTPUT) {
                    throw new IOException("its log exceeds 16 MiB");
                }
            }
        }
    }

    /** Prints the saved output, if there is any. */
    public static void replayOutput(Path folder, OutputStream out, OutputStream errors)
            throws IOException {
        Path file = folder.resolve(OUTPUT);
        if (!Files.exists(file)) {
            return;
        }
        try (DataInputStream in =
                new DataInputStream(new BufferedInputStream(Files.newInputStream(file)))) {
            for (int stream = in.read(); stream >= 0; stream = in.read()) {
                int length = in.readInt();
                if (length < 0 || length > MAX_OUTPUT) {
                    throw new IOException(file + " is damaged");
                }
                (stream == 1 ? out : errors).write(in.readNBytes(length));
            }
        }
    }
}
