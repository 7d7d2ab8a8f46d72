package io.queztl.runner.migration;

import io.queztl.linux.DurableFiles;
import io.queztl.linux.HostFile;
import io.queztl.linux.LinuxException;
import io.queztl.linux.Reasons;
import io.queztl.store.vm.LogMarks;
import io.queztl.store.vm.MigrationFiles;
import io.queztl.store.vm.OutputLog;
import io.queztl.store.vm.StoredVm;
import io.queztl.vmm.migration.ExtensionOutput;
import io.queztl.vmm.migration.ExtensionPhase;
import io.queztl.vmm.migration.SourceExtension;
import io.queztl.vmm.migration.TargetExtension;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * The files of a VM's folder that change while it runs, as an extension of the migration stream:
 * its logs, which only grow, and the records of its run, which are replaced.
 *
 * <p>A message is a file's index in {@link #names} [1], an offset [8], and the bytes from there. A
 * log's message without bytes truncates the log to the offset. Holes are not sent, so offsets are
 * the same at the target.
 */
final class RunFiles {
    private static final String EXTENSION = "files";
    private static final int HEADER = 1 + Long.BYTES;
    private static final int CHUNK = 256 << 10;

    private RunFiles() {}

    /** Returns the files, relative to the VM's folder. */
    static List<String> names(StoredVm vm) {
        List<String> names = new ArrayList<>();
        names.add(String.valueOf(vm.log().getFileName()));
        names.add(String.valueOf(OutputLog.file(vm).getFileName()));
        names.addAll(MigrationFiles.RUN);
        names.add(String.valueOf(LogMarks.file(vm.log()).getFileName()));
        return names;
    }

    private static boolean isLog(Path file) {
        return !MigrationFiles.RUN.contains(String.valueOf(file.getFileName()));
    }

    private static List<Path> paths(StoredVm vm) {
        return names(vm).stream().map(vm.folder()::resolve).toList();
    }

    /** The source's end. Its messages of the downtime must follow those of {@link RunSender}. */
    static final class Sender implements SourceExtension {
        private final List<Path> files;
        private final long[] sent;
        private final Map<Integer, byte[]> records = new HashMap<>();

        Sender(StoredVm vm) {
            files = paths(vm);
            sent = new long[files.size()];
        }

        @Override
        public String name() {
            return EXTENSION;
        }

        @Override
        public long pendingBytes() {
            long bytes = 0;
            for (int i = 0; i < files.size(); i++) {
                if (isLog(files.get(i))) {
                    bytes += Math.max(0, files.get(i).toFile().length() - sent[i]);
                }
            }
            return bytes;
        }

        @Override
        public void send(ExtensionPhase phase, ExtensionOutput out) throws IOException {
            if (phase != ExtensionPhase.ROUND && phase != ExtensionPhase.DOWNTIME) {
                return;
            }
            for (int i = 0; i < files.size(); i++) {
                if (isLog(files.get(i))) {
                    sendLog(i, out);
                } else if (Files.exists(files.get(i))) {
                    byte[] bytes = Files.readAllBytes(files.get(i));
                    if (!Arrays.equals(records.put(i, bytes), bytes)) {
                        out.send(message(i, 0, bytes.length).put(bytes).array());
                    }
                }
            }
        }

        private void sendLog(int index, ExtensionOutput out) throws IOException {
            Path path = files.get(index);
            long end = path.toFile().length();
            if (end < sent[index]) {
                sent[index] = 0; // the user has truncated it
                out.send(message(index, 0, 0).array());
            }
            if (end == sent[index]) {
                return;
            }
            try (HostFile holes = HostFile.open(path.toString(), true);
                    FileChannel file = FileChannel.open(path)) {
                long at = holes.nextData(sent[index]);
                while (at >= 0 && at < end) {
                    int length = (int) Math.min(CHUNK, end - at);
                    ByteBuffer message = message(index, at, length);
                    while (message.hasRemaining()) {
                        if (file.read(message, at + message.position() - HEADER) < 0) {
                            throw new IOException("its log was truncated meanwhile");
                        }
                    }
                    out.send(message.array());
                    at = holes.nextData(at + length);
                }
                sent[index] = end;
            } catch (LinuxException e) {
                throw new IOException("cannot read %s: %s".formatted(path, e.getMessage()), e);
            }
        }

        private static ByteBuffer message(int index, long offset, int length) {
            return ByteBuffer.allocate(HEADER + length).put((byte) index).putLong(offset);
        }
    }

    /** The target's end. */
    static final class Receiver implements TargetExtension {
        private final List<Path> files;

        Receiver(StoredVm vm) {
            files = paths(vm);
        }

        @Override
        public String name() {
            return EXTENSION;
        }

        @Override
        public void receive(byte[] message) throws IOException {
            ByteBuffer data = ByteBuffer.wrap(message);
            int index = message.length < HEADER ? -1 : data.get();
            long offset = index < 0 ? -1 : data.getLong();
            if (offset < 0 || offset > Long.MAX_VALUE - message.length || index >= files.size()) {
                throw new IOException("the source has sent an invalid part of the VM's files");
            }
            Path path = files.get(index);
            try {
                if (isLog(path)) {
                    write(path, offset, data);
                } else {
                    DurableFiles.writeUnsynced(
                            path, StandardCharsets.UTF_8.decode(data).toString());
                }
            } catch (IOException e) {
                throw new IOException("cannot write %s: %s".formatted(path, Reasons.of(e)), e);
            }
        }

        private static void write(Path log, long offset, ByteBuffer data) throws IOException {
            try (FileChannel file =
                    FileChannel.open(log, StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
                if (!data.hasRemaining()) {
                    file.truncate(offset);
                }
                while (data.hasRemaining()) {
                    file.write(data, offset + data.position() - HEADER);
                }
            }
        }
    }
}
