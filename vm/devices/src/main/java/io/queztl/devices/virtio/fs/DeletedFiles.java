package io.queztl.devices.virtio.fs;

import static io.queztl.devices.share.Errno.EIO;

import io.queztl.devices.share.Notes;
import io.queztl.devices.share.Share;
import io.queztl.devices.share.ShareException;
import io.queztl.linux.FileStatus;
import io.queztl.linux.FolderCalls;
import io.queztl.linux.HostFolder.Entry;
import io.queztl.linux.HostFolder.OpenFile;
import io.queztl.linux.LinuxException;
import io.queztl.machine.state.Bytes;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;

/** Copies open files that have no name into a device's state, and back to the host. */
final class DeletedFiles {
    /** The most bytes of such files in the state of one share, which is kept in the heap. */
    static final int MAX_BYTES = 64 << 20;

    private static final int O_RDWR = 2;
    private static final int OWNER_ONLY = 0600;

    private DeletedFiles() {}

    /** Reads a file of at most {@link #MAX_BYTES}. */
    static VirtioFsState.Deleted save(Share share, int id, OpenFile file) {
        try (Entry entry = file.entry();
                OpenFile readable = share.entitled(entry, () -> entry.open(0));
                Arena arena = Arena.ofConfined()) {
            FileStatus status = entry.status();
            Notes.Note seen = share.notes().of(entry, status);
            MemorySegment data = arena.allocate(Math.min(status.size(), MAX_BYTES));
            if (readable.data().readAll(0, data) != status.size()) {
                throw new ShareException(EIO);
            }
            return new VirtioFsState.Deleted(
                    id,
                    seen.modeOf(status) & 07777,
                    seen.user(),
                    seen.group(),
                    status.modified(),
                    status.modifiedNanos(),
                    Bytes.of(data.toArray(ValueLayout.JAVA_BYTE)));
        }
    }

    /** Makes a file without a name: on the folder's file system if possible, else in memory. */
    static Entry restore(Share share, VirtioFsState.Deleted saved) {
        try (OpenFile file = create(share);
                Arena arena = Arena.ofConfined()) {
            file.data()
                    .writeAll(0, arena.allocateFrom(ValueLayout.JAVA_BYTE, saved.data().toArray()));
            share.notes().change(file, saved.user(), saved.group(), saved.mode());
            file.times(
                    new long[] {
                        saved.modified(),
                        saved.modifiedNanos(),
                        saved.modified(),
                        saved.modifiedNanos()
                    });
            return file.entry();
        }
    }

    private static OpenFile create(Share share) {
        try (Entry root = share.folder().find("")) {
            share.checkWritable();
            return FolderCalls.createUnnamed(root, O_RDWR, OWNER_ONLY);
        } catch (ShareException | LinuxException e) {
            return FolderCalls.createInMemory();
        }
    }
}
