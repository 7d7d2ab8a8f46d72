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
import org.jspecify.annotations.Nullable;

/**
 * The {@link Notes} of symbolic links, on which Linux allows users no extended attributes. Each
 * directory has a {@link LinkTable} for its links, which goes by name and target, so that it is
 * also valid in a copy.
 */
public final class LinkOwners {
    /** Follows the name of the directory's note in the name of the attribute. */
    static final String SUFFIX = ".links";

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

    /** The directory that was searched last for the entries of links that are gone. */
    private @Nullable FileId pruned;

    LinkOwners(Share share) {
        this.share = share;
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
        return table.isEmpty() ? null : table.get(LinkTable.key(name, target));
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

    private static @Nullable String target(Entry directory, String name) {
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
            Map<String, Note> table = table(directory);
            table.compute(key, (_, _) -> owner);
            if (!fits(table)) {
                prune(directory, open, table);
            }
            boolean fits = fits(table);
            if (!fits) {
                table.remove(key);
                share.warn(
                        "the folder '%s' has too many symbolic links to store their owners; further"
                                + " ones may forget theirs when the VM stops",
                        Objects.requireNonNullElse(share.folder().pathOf(directory), "."));
            }
            share.change(directory, () -> directory.attribute(attribute, LinkTable.format(table)));
            return fits;
        } catch (LinuxException e) {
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
