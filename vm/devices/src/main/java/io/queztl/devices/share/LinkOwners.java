package io.queztl.devices.share;

import io.queztl.devices.share.Notes.Note;
import io.queztl.linux.FileStatus;
import io.queztl.linux.HostFolder.Entry;
import io.queztl.linux.HostFolder.OpenFile;
import io.queztl.linux.LinuxException;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BiFunction;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The {@link Notes} of symbolic links, on which Linux allows users no extended attributes. Each
 * directory has a {@link LinkTable} for its links, which goes by name and target, so that it is
 * also valid in a copy. A {@link LinkFolder} has those that do not fit.
 */
public final class LinkOwners {
    /** The name of a {@link LinkFolder}, which guests can neither see nor use. */
    public static final String FOLDER = ".queztl-links";

    /** Follows the name of the directory's note in the name of the attribute. */
    public static final String SUFFIX = ".links";

    /** On ext4, this leaves room for the directory's note and ACLs. */
    private static final int MOST_BYTES = 3072;

    /** Another VM needs microseconds for its change, unless its process is stopped. */
    private static final long PATIENCE_NANOS = 1_000_000_000;

    private static final long PAUSE_NANOS = 500_000;
    private static final int LISTING_BYTES = 1 << 16;
    private static final int DT_UNKNOWN = 0, DT_LNK = 10;

    /** A symbolic link, with the owner that its directory has for it. */
    public record Link(String target, @Nullable Note owner) {}

    private final Share share;
    private final LinkFolder folder;

    /** The directory that was searched last for the entries of links that are gone. */
    private @Nullable FileId pruned;

    LinkOwners(Share share) {
        this.share = share;
        folder = new LinkFolder(share);
    }

    /**
     * Returns the stored owner of a link in a directory that is not on the host; null if it has
     * none.
     *
     * @param table the directory's attribute, or null
     * @param targets returns the target of a name in its {@link #FOLDER}, or null
     */
    public static @Nullable Note inCopy(
            String name,
            String target,
            @Nullable String table,
            Function<String, @Nullable String> targets) {
        String key = LinkTable.key(name, target);
        if (LinkTable.parse(table).get(key) instanceof Note owner) {
            return owner;
        }
        return targets.apply(LinkFolder.name(key)) instanceof String note ? Note.parse(note) : null;
    }

    /**
     * Runs the removal or replacement of a name, which an otherwise empty {@link #FOLDER} may
     * block.
     */
    public void remove(Entry directory, String name, Runnable removal) {
        try {
            removal.run();
        } catch (LinuxException e) {
            if (e.errno() != Errno.ENOTEMPTY) {
                throw e;
            }
            try (Entry removed = directory.find(name)) {
                if (!folder.removeLast(removed)) {
                    throw e;
                }
            }
            removal.run();
        }
    }

    /** Returns a link with its stored owner. */
    public Link of(Entry link) {
        String target = link.target();
        return new Link(target, atPlace(link, (directory, name) -> owner(directory, name, target)));
    }

    /** Stores the owner of a link, or removes it; returns false if that is not possible. */
    boolean put(Entry link, @Nullable Note owner) {
        return Boolean.TRUE.equals(
                atPlace(link, (directory, name) -> put(directory, name, link.target(), owner)));
    }

    private @Nullable Note owner(Entry directory, String name, String target) {
        Map<String, Note> table = table(directory);
        if (table.isEmpty() && directory.statusIfAny(FOLDER) == null) {
            return null;
        }
        String key = LinkTable.key(name, target);
        return table.get(key) instanceof Note owner ? owner : folder.get(directory, key);
    }

    /** Applies a function to the directory and name of a link; null if it has none. */
    private <T> @Nullable T atPlace(Entry link, BiFunction<Entry, String, @Nullable T> function) {
        if (!(share.folder().pathOf(link) instanceof String path)) {
            return null;
        }
        int slash = path.lastIndexOf('/');
        try (Entry directory = share.folder().find(path.substring(0, Math.max(0, slash)))) {
            return function.apply(directory, path.substring(slash + 1));
        } catch (LinuxException e) {
            return null;
        }
    }

    /** Returns the link of a name, for {@link #replaced}; null if it is not that of a link. */
    public @Nullable Link at(Entry directory, String name) {
        return target(directory, name) instanceof String target
                ? new Link(target, owner(directory, name, target))
                : null;
    }

    /** Returns the target of a name; null if it is not that of a link. */
    static @Nullable String target(Entry directory, String name) {
        if (!(directory.statusIfAny(name) instanceof FileStatus status)
                || status.type() != FileStatus.SYMBOLIC_LINK) {
            return null;
        }
        try (Entry link = directory.find(name)) {
            return link.target();
        } catch (LinuxException e) {
            return null;
        }
    }

    /** The guest has changed what a name stands for; null is for anything but a link. */
    public void replaced(Entry directory, String name, @Nullable Link before, @Nullable Link now) {
        if (before != null && before.owner != null) {
            put(directory, name, before.target, null);
        }
        if (now != null) {
            put(directory, name, now.target, now.owner);
        }
    }

    /** Runs the rename or the exchange of two names, and lets the owners of links follow it. */
    public void rename(Entry from, String name, Entry to, String newName, Runnable rename) {
        Link moved = at(from, name);
        Link other = at(to, newName);
        rename.run();
        if (moved != null) {
            // An exchange leaves the name, and so does a rename to another name of the same link.
            boolean stays = target(from, name) != null;
            replaced(from, name, moved, stays ? other : null);
        } else if (other != null && target(from, name) != null) {
            replaced(from, name, null, other);
        }
        replaced(to, newName, other, moved);
    }

    private @Nullable String attribute(Entry directory) {
        return share.notes().attributeOf(directory.status()) instanceof String note
                ? note + SUFFIX
                : null;
    }

    private Map<String, Note> table(Entry directory) {
        try {
            String name = attribute(directory);
            if (name != null && directory.attributeNames().contains(name)) {
                return share.entitled(directory, () -> LinkTable.parse(directory.attribute(name)));
            }
        } catch (LinuxException e) {
            // Its links have no stored owners.
        }
        return LinkTable.parse(null);
    }

    private boolean put(Entry directory, String name, String target, @Nullable Note owner) {
        if (Objects.equals(owner(directory, name, target), owner)) {
            return true;
        }
        if (!(attribute(directory) instanceof String attribute)) {
            return false;
        }
        String key = LinkTable.key(name, target);
        try (OpenFile open = share.entitled(directory, () -> directory.open(0))) {
            lock(open);
            if (folder.get(directory, key) != null) {
                folder.put(directory, key, owner);
                return true;
            }
            Map<String, Note> table = table(directory);
            boolean known = table.containsKey(key);
            table.compute(key, (_, _) -> owner);
            if (owner == null) {
                return write(directory, attribute, table);
            }
            if (!fits(table)) {
                prune(directory, open, table);
            }
            if (!fits(table) || !write(directory, attribute, table)) {
                folder.put(directory, key, owner);
                table.remove(key);
                return !known || write(directory, attribute, table);
            }
            return true;
        } catch (LinuxException e) {
            return false;
        }
    }

    /** Returns false if the directory's attributes have no room for a table. */
    private boolean write(Entry directory, String attribute, Map<String, Note> table) {
        try {
            share.change(directory, () -> directory.attribute(attribute, LinkTable.format(table)));
            return true;
        } catch (LinuxException e) {
            if (e.errno() != Errno.ENOSPC) {
                throw e;
            }
            return false;
        }
    }

    private static boolean fits(Map<String, Note> table) {
        return !(LinkTable.format(table) instanceof String value) || value.length() <= MOST_BYTES;
    }

    private static void lock(OpenFile directory) {
        long start = System.nanoTime();
        try {
            while (!DirectoryLock.LINK_OWNERS.take(directory)
                    && System.nanoTime() - start < PATIENCE_NANOS) {
                // Two that have collided must not pause for the same time.
                LockSupport.parkNanos(Math.floorMod(System.nanoTime(), PAUSE_NANOS));
            }
        } catch (LinuxException e) {
            // The host's file system has no such locks.
        }
    }

    /** Removes the entries of the links that the host has deleted. */
    private void prune(Entry directory, OpenFile open, Map<String, Note> table) {
        FileId identity = share.identity(directory.status());
        if (identity.equals(pruned)) {
            return;
        }
        pruned = identity;
        Set<String> gone = new HashSet<>(table.keySet());
        for (List<DirectoryEntry> some = DirectoryEntry.parse(open.entries(0, LISTING_BYTES));
                !some.isEmpty();
                some = DirectoryEntry.parse(open.entries(some.getLast().next(), LISTING_BYTES))) {
            for (DirectoryEntry each : some) {
                if ((each.type() == DT_LNK || each.type() == DT_UNKNOWN && !each.isDot())
                        && target(directory, each.name()) instanceof String target) {
                    gone.remove(LinkTable.key(each.name(), target));
                }
            }
        }
        table.keySet().removeAll(gone);
    }
}
