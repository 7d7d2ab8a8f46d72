package io.queztl.devices.virtio.fs;

import static io.queztl.devices.virtio.fs.FuseLayout.*;

import io.queztl.devices.share.FileId;
import io.queztl.devices.share.PathTree;
import io.queztl.devices.share.RangeLock;
import io.queztl.devices.share.RangeLocks;
import io.queztl.devices.share.Share;
import io.queztl.devices.share.ShareException;
import io.queztl.devices.virtio.VirtioDeviceState;
import io.queztl.linux.FileStatus;
import io.queztl.linux.HostFolder.Entry;
import io.queztl.linux.HostFolder.OpenFile;
import io.queztl.linux.LinuxException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Saves a session's open files, and reopens and relocks them on restore. A file that is gone or was
 * replaced is stale for the guest. So is one whose lock cannot be reacquired, as in a fork whose
 * original is running: the guest would write to it assuming exclusive access.
 *
 * <p>In a copy of the folder, such as a volume that has moved, all identities differ. There an open
 * file is the one with its path and length.
 */
final class SessionSnapshot {
    private static final String TOO_LARGE =
            "the guest has more than "
                    + (DeletedFiles.MAX_BYTES >> 20)
                    + " MiB of deleted files open in a shared folder, such as '%s'";

    private SessionSnapshot() {}

    /** The open files by node: those that have a path, those to be copied, and too large ones. */
    private record OpenNodes(Set<Integer> named, List<Handle> unnamed, List<Handle> tooLarge) {
        static OpenNodes of(FuseSession s) {
            OpenNodes open = new OpenNodes(new HashSet<>(), new ArrayList<>(), new ArrayList<>());
            Set<Integer> seen = new HashSet<>();
            long room = DeletedFiles.MAX_BYTES;
            for (Handle handle : s.handles.all()) {
                if (handle.target == null || !seen.add(handle.node)) {
                    continue;
                }
                if (hasPath(s, handle.node)) {
                    open.named.add(handle.node);
                } else if (status(handle) instanceof FileStatus status
                        && status.type() == FileStatus.REGULAR
                        && (status.links() == 0 || !s.handles.isWritable(handle.node))) {
                    boolean fits = status.size() <= room;
                    room -= fits ? status.size() : 0;
                    (fits ? open.unnamed : open.tooLarge).add(handle);
                }
            }
            return open;
        }
    }

    private static boolean hasPath(FuseSession s, int node) {
        try (Entry entry = s.locator.locate(node, true)) {
            return entry.status().links() > 0 && s.nodes.path(node) != null;
        } catch (ShareException | LinuxException e) {
            return false;
        }
    }

    private static @Nullable FileStatus status(Handle handle) {
        try {
            return handle.file().status();
        } catch (ShareException | LinuxException e) {
            return null;
        }
    }

    /** Why a state would lack data that the guest has; null if it would not. */
    static @Nullable String obstacle(FuseSession s) {
        List<Handle> tooLarge = OpenNodes.of(s).tooLarge;
        return tooLarge.isEmpty()
                ? null
                : TOO_LARGE.formatted(
                        tooLarge.getFirst().target().name().replaceAll("[^ -~]", "?"));
    }

    static VirtioFsState state(
            FuseSession s,
            VirtioDeviceState common,
            boolean filling,
            List<VirtioFsState.Waiter> waiting,
            VirtioFsState.@Nullable Held agent,
            List<VirtioFsState.Held> withheld,
            @Nullable List<VirtioFsState.Unlock> unlocks) {
        s.locator.locateDisplaced();
        OpenNodes open = OpenNodes.of(s);
        Set<Integer> saved = new HashSet<>(open.named);
        List<VirtioFsState.Deleted> deleted = new ArrayList<>();
        for (Handle handle : open.unnamed) {
            try {
                deleted.add(DeletedFiles.save(s.share, s.nodes.id(handle.node), handle.file()));
                saved.add(handle.node);
            } catch (ShareException | LinuxException e) {
                s.share.warn(
                        "cannot read the deleted file '%s', so it will be stale after a restore",
                        handle.target().name());
            }
        }
        for (Handle handle : open.tooLarge) {
            s.share.warn(
                    TOO_LARGE + ", which will be stale after a restore", handle.target().name());
        }
        List<VirtioFsState.File> files = new ArrayList<>();
        for (Handle h : s.handles.all()) {
            FileStatus status = saved.contains(h.node) ? status(h) : null;
            files.add(
                    new VirtioFsState.File(
                            h.number,
                            status == null ? 0 : s.nodes.id(h.node),
                            h.access,
                            h.flock,
                            status != null && status.type() == FileStatus.REGULAR
                                    ? status.size()
                                    : 0,
                            s.mappings.toSave(h)));
        }
        return new VirtioFsState(
                common,
                filling,
                s.nodes.state(),
                files,
                s.ranges.all(),
                waiting,
                folder(s),
                deleted,
                s.cache.leases.areInUse(),
                s.flags,
                agent,
                withheld,
                s.delegations.state(),
                unlocks);
    }

    private static VirtioFsState.@Nullable Folder folder(FuseSession s) {
        try (Entry root = s.share.folder().find("")) {
            FileId identity = s.share.identity(root.status());
            return new VirtioFsState.Folder(identity.inode(), identity.birth());
        } catch (LinuxException e) {
            return null;
        }
    }

    /** Fills an empty session. */
    static void restore(FuseSession s, VirtioFsState state) {
        s.flags = state.flags();
        s.cache.leases.restore(state.leased());
        boolean sameFolder = state.folder() != null && state.folder().equals(folder(s));
        state.nodes().forEach(node -> s.nodes.restore(node, sameFolder));
        Map<Integer, VirtioFsState.Deleted> deleted = new HashMap<>();
        for (VirtioFsState.Deleted each :
                Objects.requireNonNullElse(state.deleted(), List.<VirtioFsState.Deleted>of())) {
            deleted.put(each.node(), each);
        }
        for (VirtioFsState.File file : state.files()) {
            int node = file.node() == 0 ? PathTree.ROOT : s.nodes.node(file.node());
            boolean byLength = !sameFolder && state.folder() != null;
            RangeLocks.Target target =
                    file.node() == 0 ? null : reopen(s, node, file, deleted, byLength);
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
        s.handles.all().forEach(s.openFiles::reopened);
        for (VirtioFsState.File file : state.files()) {
            Handle handle = s.handles.get(file.handle());
            if (handle.target != null) {
                s.mappings.add(handle, Math.min(file.mapping(), Mappings.WRITES), 0);
            }
        }
        for (VirtioFsState.Delegation each :
                Objects.requireNonNullElse(
                        state.delegations(), List.<VirtioFsState.Delegation>of())) {
            if (!s.nodes.has(each.node()) || each.name().length() > FuseRequest.MAX_NAME) {
                throw new IllegalArgumentException("a delegated file is invalid");
            }
            s.delegations.restore(each);
        }
        lost.values().forEach(s.share::warnOfLostLock);
    }

    private static RangeLocks.@Nullable Target reopen(
            FuseSession s,
            int node,
            VirtioFsState.File saved,
            Map<Integer, VirtioFsState.Deleted> unrestored,
            boolean byLength) {
        if (saved.access() != 0 && !s.share.writable()
                || s.handles.all().size() >= Share.MAX_OPEN) {
            return null;
        }
        VirtioFsState.Deleted deleted = unrestored.remove(saved.node());
        FileId known = deleted != null ? null : s.nodes.identities.of(node);
        try (Entry entry =
                s.handles.of(node) instanceof RangeLocks.Target open
                        ? open.file().entry()
                        : deleted != null
                                ? DeletedFiles.restore(s.share, deleted)
                                : s.locator.locate(node, true)) {
            FileStatus status = entry.status();
            if (status.type() != s.nodes.type(node)
                    || byLength
                            && status.type() == FileStatus.REGULAR
                            && status.size() != saved.size()) {
                s.locator.forget(node);
                s.locator.displace(s.tree.parent(node), s.tree.name(node));
                return null;
            }
            if (known != null && !known.matches(s.share.identity(status))) {
                return null; // The node of a single file has taken its successor.
            }
            OpenFile file = s.share.entitled(entry, () -> entry.open(saved.access() & O_ACCESS));
            if (deleted != null) {
                s.nodes.identities.put(node, s.share.identity(status));
            }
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
