package io.queztl.devices.virtio.fs;

import static io.queztl.devices.virtio.fs.FuseLayout.*;

import io.queztl.devices.share.PathTree;
import io.queztl.devices.share.RangeLock;
import io.queztl.devices.share.RangeLocks;
import io.queztl.devices.share.ShareException;
import io.queztl.linux.FileStatus;
import io.queztl.linux.HostFolder.Entry;
import io.queztl.linux.HostFolder.OpenFile;
import io.queztl.linux.LinuxException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Saves a session's open files by path, and reopens and relocks them on restore. A file that is
 * gone is stale for the guest. So is one whose lock cannot be reacquired, as in a fork whose
 * original is running: the guest would write to it assuming exclusive access.
 */
final class SessionSnapshot {
    private SessionSnapshot() {}

    static List<VirtioFsState.File> files(FuseSession s) {
        return s.handles.all().stream()
                .map(h ->
                        new VirtioFsState.File(
                                h.number,
                                isAtItsPath(s, h) ? s.nodes.id(h.node) : 0,
                                h.access,
                                h.flock))
                .toList();
    }

    private static boolean isAtItsPath(FuseSession s, Handle handle) {
        try (Entry entry = s.share.folder().find(s.tree.path(handle.node))) {
            return s.share.number(entry.status()) == handle.target().inode();
        } catch (ShareException | LinuxException e) {
            return false;
        }
    }

    /** Fills an empty session. */
    static void restore(FuseSession s, VirtioFsState state) {
        state.nodes().forEach(s.nodes::restore);
        for (VirtioFsState.File file : state.files()) {
            int node = file.node() == 0 ? PathTree.ROOT : s.nodes.node(file.node());
            RangeLocks.Target target = file.node() == 0 ? null : reopen(s, node, file.access());
            s.handles.add(new Handle(file.handle(), node, file.access(), target));
        }
        Map<Long, String> lost = new HashMap<>();
        for (VirtioFsState.File file : state.files()) {
            Handle handle = s.handles.get(file.handle());
            if (file.flock() != F_UNLCK) {
                relock(handle, () -> FuseLocks.flock(handle, file.flock()), lost);
            }
        }
        for (RangeLock lock : state.locks()) {
            if (!FuseLocks.isValid(lock)) {
                throw new IllegalArgumentException("a lock has no range");
            }
            relock(s.handles.get(lock.handle()), () -> FuseLocks.take(s, lock, false), lost);
        }
        for (Handle handle : s.handles.all()) {
            if (handle.target != null && lost.containsKey(handle.target.inode())) {
                s.ranges.release(handle.target.inode(), handle.number);
                s.handles.makeStale(handle);
            }
        }
        lost.values().forEach(s.share::warnOfLostLock);
    }

    private static RangeLocks.@Nullable Target reopen(FuseSession s, int node, int access) {
        try (Entry entry = s.share.folder().find(s.tree.path(node))) {
            s.handles.checkRoom();
            if (access != 0) {
                s.share.checkWritable();
            }
            FileStatus status = s.status(node, entry);
            OpenFile file = s.share.entitled(entry, () -> entry.open(access & O_ACCESS));
            return s.target(node, file, status);
        } catch (ShareException | LinuxException e) {
            return null;
        }
    }

    private static void relock(Handle handle, BooleanSupplier lock, Map<Long, String> lost) {
        RangeLocks.Target target = handle.target;
        if (target == null) {
            return;
        }
        try {
            if (lock.getAsBoolean()) {
                return;
            }
        } catch (ShareException | LinuxException e) {
            // It is lost as well.
        }
        lost.put(target.inode(), target.name());
    }
}
