package io.queztl.store.vm;

import io.queztl.linux.Log;
import io.queztl.linux.OwnProcess;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import org.jspecify.annotations.Nullable;

/**
 * The lock of the runner that a VM is migrating into. That runner holds it until it has the {@link
 * VmLock}, and the VM counts as running while either is held. So a migration within one node leaves
 * no moment in which the VM looks stopped.
 */
public final class IncomingLock implements AutoCloseable {
    static final String FILE = "incoming";

    private final FileChannel channel;

    /** The runner that holds the lock, and the id of its migration. */
    public record Holder(String migration, ProcessHandle process) {}

    private IncomingLock(FileChannel channel) {
        this.channel = channel;
    }

    /** Takes the lock; null if another process has it. */
    static @Nullable IncomingLock tryTake(Path folder, String migration) throws IOException {
        FileChannel channel =
                FileChannel.open(
                        folder.resolve(FILE), StandardOpenOption.CREATE, StandardOpenOption.WRITE);
        boolean done = false;
        try {
            if (channel.tryLock(0, 1, false) == null) {
                return null;
            }
            String holder = migration + " " + OwnProcess.pid();
            ByteBuffer bytes = ByteBuffer.wrap(holder.getBytes(StandardCharsets.US_ASCII));
            channel.truncate(0);
            while (bytes.hasRemaining()) {
                channel.write(bytes);
            }
            done = true;
            return new IncomingLock(channel);
        } finally {
            if (!done) {
                channel.close();
            }
        }
    }

    /** Returns the holder; null if there is none. The holder itself must not call this. */
    public static @Nullable Holder holder(StoredVm vm) {
        Path file = vm.folder().resolve(FILE);
        if (!VmLock.isLocked(file)) {
            return null;
        }
        try {
            String[] fields = Files.readString(file).split(" ", -1);
            return ProcessHandle.of(Long.parseLong(fields[fields.length - 1]))
                    .filter(process -> VmLock.isOpenIn(process, file))
                    .map(process -> new Holder(fields[0], process))
                    .orElse(null);
        } catch (IOException | NumberFormatException e) {
            return null; // the VM is being deleted, or the holder has not written the file yet
        }
    }

    @Override
    public void close() {
        try {
            channel.close();
        } catch (IOException e) {
            Log.debug(IncomingLock.class, "the lock of an incoming VM", e);
        }
    }
}
