package io.queztl.devices.share;

import io.queztl.devices.share.Notes.Note;
import io.queztl.linux.FileStatus;
import io.queztl.linux.HostFolder.Entry;
import io.queztl.linux.HostFolder.OpenFile;
import io.queztl.linux.LinuxException;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The subdirectory for the {@link LinkOwners} that do not fit into a directory's {@link LinkTable}.
 * Each is a symbolic link, whose name is the key and whose target is the note. Guests do not see
 * it.
 */
final class LinkFolder {
    private static final String NAME = LinkOwners.FOLDER;

    /** No key has this name. */
    private static final String NEW = "new";

    private static final int LISTING_BYTES = 4096;

    private final Share share;

    LinkFolder(Share share) {
        this.share = share;
    }

    /** The name of the entry for a key of {@link LinkTable}. */
    static String name(String key) {
        return HexFormat.of().formatHex(key.getBytes(StandardCharsets.ISO_8859_1));
    }

    /** Returns a directory's folder; null if it has none, or if another user has made it. */
    @Nullable Entry open(Entry directory) {
        return directory.statusIfAny(NAME) instanceof FileStatus status
                        && status.type() == FileStatus.DIRECTORY
                        && share.notes().ours(status)
                ? directory.find(NAME)
                : null;
    }

    @Nullable Note get(Entry directory, String key) {
        try (Entry folder = open(directory)) {
            return folder != null && LinkOwners.target(folder, name(key)) instanceof String note
                    ? Note.parse(note)
                    : null;
        } catch (LinuxException e) {
            return null;
        }
    }

    /** Stores an owner, or removes one that is stored. The caller has the directory's lock. */
    void put(Entry directory, String key, @Nullable Note owner) {
        if (directory.statusIfAny(NAME) == null) {
            share.change(directory, () -> directory.mkdir(NAME, 0700));
        }
        try (Entry folder = open(directory)) {
            if (folder == null) {
                throw new LinuxException("mkdir", Errno.EEXIST);
            }
            if (folder.statusIfAny(NEW) != null) {
                folder.unlink(NEW, false);
            }
            if (owner == null) {
                folder.unlink(name(key), false);
                removeIfEmpty(directory);
            } else {
                folder.symlink(NEW, owner.toString());
                folder.rename(NEW, folder, name(key));
            }
        }
    }

    private void removeIfEmpty(Entry directory) {
        try {
            share.change(directory, () -> directory.unlink(NAME, true));
        } catch (LinuxException e) {
            // It has other owners.
        }
    }

    /** Removes the folder of a directory that has nothing else; returns false for any other. */
    boolean removeLast(Entry directory) {
        try (Entry folder = open(directory)) {
            if (folder == null || !names(directory).equals(List.of(NAME))) {
                return false;
            }
            for (List<String> some = names(folder); !some.isEmpty(); some = names(folder)) {
                some.forEach(name -> folder.unlink(name, false));
            }
            share.change(directory, () -> directory.unlink(NAME, true));
            return true;
        } catch (LinuxException e) {
            return false;
        }
    }

    /** The first few names. */
    private List<String> names(Entry directory) {
        try (OpenFile open = share.entitled(directory, () -> directory.open(0))) {
            return DirectoryEntry.parse(open.entries(0, LISTING_BYTES)).stream()
                    .filter(entry -> !entry.isDot())
                    .map(DirectoryEntry::name)
                    .toList();
        }
    }
}
