package io.queztl.devices.share;

import static io.queztl.devices.share.Errno.*;

import io.queztl.linux.FileStatus;
import io.queztl.linux.HostFolder;
import io.queztl.linux.HostFolder.Entry;
import io.queztl.linux.HostFolder.Inode;
import io.queztl.linux.LinuxException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * What the guest has given files that they do not get on the host, where all belong to the user who
 * runs the VM and none is a trap: another owner, the set-id bits, the type of a FIFO, socket or
 * device. It is noted in the extended attribute {@value #ATTRIBUTE} of the file, so that the next
 * VM knows it, too; where the host keeps no such attributes, in memory. Symbolic links have {@link
 * LinkOwners}. Root also notes theirs on the link itself, so that it follows the host's renames.
 *
 * <p>Another host user could give their own files any such attribute, so it does not count there.
 * If root runs the VM, those files have {@value #ROOT_ATTRIBUTE}, which only root can write.
 */
public final class Notes {
    /** The extended attribute that has a {@link Note}. */
    public static final String ATTRIBUTE = "user.queztl";

    private static final String ROOT_ATTRIBUTE = "trusted.queztl";

    /** Set-user-id and set-group-id. */
    public static final int SET_ID = 06000;

    private static final long UTIME_OMIT = 0x3fff_fffe;
    private static final int TYPE = 0170000;
    private static final int HOST_MODE = 01777;
    private static final int NOBODY = 65534;
    private static final int SET_USER_ID = 04000;
    private static final int GROUP_EXECUTES = 010;
    private static final int OWNER_READS = 0400;
    private static final int OWNER_WRITES = 0200;
    private static final int MOST_IN_MEMORY = 1 << 16;
    private static final Pattern FORM =
            Pattern.compile("(\\d{1,10}) (\\d{1,10}) ([0-7]{1,6}) (\\d{1,19})");

    /**
     * What is noted of a file.
     *
     * @param mode the set-id bits, and the type if it is none of the host's
     * @param device the number of a device node, as the guest's kernel writes it
     */
    public record Note(int user, int group, int mode, long device) {
        /** Type and permissions as the guest sees them. */
        public int modeOf(FileStatus s) {
            return ((mode & TYPE) == 0 ? s.mode() : s.mode() & ~TYPE) | mode;
        }

        /** The number of a device node as the guest sees it. */
        public long deviceOf(FileStatus s) {
            long host = s.specialDevice();
            return (mode & TYPE) != 0
                    ? device
                    : (host & 0xff) | (host >>> 32 & 0xfff) << 8 | (host & 0xfff00) << 12;
        }

        @Override
        public String toString() {
            return Integer.toUnsignedLong(user)
                    + " "
                    + Integer.toUnsignedLong(group)
                    + " "
                    + Integer.toOctalString(mode)
                    + " "
                    + device;
        }

        /** Reads the value of the attribute; null if it is invalid. */
        public static @Nullable Note parse(String text) {
            Matcher m = FORM.matcher(text);
            try {
                return m.matches()
                        ? new Note(
                                Integer.parseUnsignedInt(m.group(1)),
                                Integer.parseUnsignedInt(m.group(2)),
                                Integer.parseInt(m.group(3), 8) & (SET_ID | TYPE),
                                Long.parseLong(m.group(4)))
                        : null;
            } catch (NumberFormatException e) {
                return null; // not one of ours
            }
        }
    }

    /** A later file may get the same inode number, but not the same time of creation and type. */
    private record Key(long device, long inode, long born, int type) {
        static Key of(FileStatus s) {
            return new Key(s.device(), s.inode(), s.born(), s.type());
        }
    }

    private final int user = HostFolder.user();
    private final int group = HostFolder.group();
    private final Map<Key, Note> inMemory =
            new LinkedHashMap<>() {
                private static final long serialVersionUID = 1L;

                @Override
                protected boolean removeEldestEntry(Map.Entry<Key, Note> eldest) {
                    return size() > MOST_IN_MEMORY;
                }
            };
    private final NoteCache cache;
    private final @Nullable LinkOwners links;
    private final int owner;
    private final int ownerGroup;
    private final boolean provisional;
    private final boolean readOnly;

    Notes(
            DefaultOwner owner,
            boolean readOnly,
            Predicate<FileStatus> isOnOtherMount,
            @Nullable LinkOwners links) {
        this.links = links;
        cache = new NoteCache(isOnOtherMount);
        this.owner = owner.user();
        ownerGroup = owner.group();
        provisional = owner.provisional();
        this.readOnly = readOnly;
    }

    /**
     * Returns the extended attributes that a copy of a file needs to look the same to a guest. The
     * copy belongs to the user who makes it, has no set-id bits, and is a regular file if the
     * original is a special one.
     */
    public static Map<String, String> attributesOfCopy(Inode inode, FileStatus s) {
        Map<String, String> attributes = inode.userAttributes();
        Notes notes = new Notes(new DefaultOwner(0, 0, false), true, _ -> true, null);
        if (!notes.ours(s)) {
            GuestAttributes.adopt(inode, notes.attributeOf(s), attributes);
        }
        GuestAttributes.adoptAcls(inode, attributes);
        boolean special = s.type() != FileStatus.REGULAR && s.type() != FileStatus.DIRECTORY;
        int lost = s.mode() & (special ? SET_ID | TYPE : SET_ID);
        if (!notes.ours(s) || lost != 0) {
            Note seen = notes.of(inode, s);
            Note note = new Note(seen.user, seen.group, seen.mode | lost, seen.deviceOf(s));
            attributes.put(ATTRIBUTE, note.toString());
        }
        return attributes;
    }

    /** Sets whether inotify would report a change of the files of the present request. */
    public void setWatched(boolean watched) {
        cache.setWatched(watched);
    }

    /** Another process has changed a watched file, or could do so unnoticed from now on. */
    public void changedByOthers() {
        cache.changedByOthers();
    }

    /** Returns the names of a file's extended attributes, or none if it has only its note. */
    List<String> otherAttributes(Inode inode, FileStatus s) {
        NoteCache.Entry cached = cache.of(s);
        if (cached.isBare) {
            return List.of();
        }
        List<String> names = inode.attributeNames();
        cached.isBare = true;
        for (String name : names) {
            // Security modules label every file; a guest sees none of that namespace.
            cached.isBare &= name.equals(attributeOf(s)) || name.startsWith("security.");
        }
        return names;
    }

    /** One of a file's other extended attributes is about to be set. */
    void attributeAdded(FileStatus s) {
        cache.remove(s);
    }

    /** Whether a file belongs to the user who runs the VM. */
    public boolean ours(FileStatus s) {
        return s.user() == user;
    }

    /** The extended attribute for a file's note; null if the file can have no note. */
    @Nullable String attributeOf(FileStatus s) {
        return ours(s) ? ATTRIBUTE : user == 0 ? ROOT_ATTRIBUTE : null;
    }

    /** A file as the guest sees it. */
    public Note of(Inode inode, FileStatus s) {
        return noted(inode, s) instanceof Note note ? note : unnoted(s);
    }

    /**
     * An ACL as the guest sees it. On another user's file, the entries for the user who runs the VM
     * are for the guest's user who stands for that one.
     */
    Acl asSeen(Acl acl, FileStatus s) {
        return attributeOf(s) != null ? acl : acl.renumbered(user, owner, group, ownerGroup);
    }

    private Note unnoted(FileStatus s) {
        int shown = s.user();
        int shownGroup = s.group();
        if (ours(s)) {
            shown = owner;
            shownGroup = ownerGroup;
        } else if (user != 0) {
            shown = NOBODY;
            shownGroup = shownGroup == group ? ownerGroup : NOBODY;
        }
        return new Note(shown, shownGroup, 0, 0);
    }

    private @Nullable Note noted(Inode inode, FileStatus s) {
        String attribute = attributeOf(s);
        if (attribute == null) {
            return null;
        }
        if ((hasAttributes(s) || isLink(s)) && stored(inode, s, attribute) instanceof Note note) {
            return note;
        }
        return inMemory.isEmpty() ? null : inMemory.get(Key.of(s));
    }

    private static boolean isLink(FileStatus s) {
        return s.type() == FileStatus.SYMBOLIC_LINK;
    }

    /** Whether Linux allows extended attributes of users on this type of file. */
    static boolean hasAttributes(FileStatus s) {
        return s.type() == FileStatus.REGULAR || s.type() == FileStatus.DIRECTORY;
    }

    private @Nullable Note stored(Inode inode, FileStatus s, String attribute) {
        NoteCache.Entry cached = cache.of(s);
        try {
            if (!cached.isRead) {
                cached.setNote(isLink(s) ? readLink(inode) : read(inode, attribute));
            }
            return cached.note;
        } catch (LinuxException e) {
            return e.errno() == EACCES && !readOnly && ours(s) ? readUnreadable(inode, s) : null;
        }
    }

    private @Nullable Note read(Inode inode, String attribute) {
        return inode.attribute(attribute) instanceof String text ? cache.parse(text) : null;
    }

    private @Nullable Note readLink(Inode inode) {
        if (user == 0 && read(inode, ROOT_ATTRIBUTE) instanceof Note note) {
            return note;
        }
        return links != null && inode instanceof Entry link ? links.of(link).owner() : null;
    }

    /** Writes the note of a symbolic link, or removes it; true if the host stored it. */
    private boolean writeLink(Inode inode, @Nullable Note note) {
        boolean inDirectory = links != null && inode instanceof Entry link && links.put(link, note);
        try {
            if (user == 0) {
                inode.attribute(ROOT_ATTRIBUTE, note == null ? null : note.toString());
                return true;
            }
        } catch (LinuxException e) {
            // It takes CAP_SYS_ADMIN.
        }
        return inDirectory;
    }

    /** Lifts the mode, which changes the file's change time, so the result is cached at once. */
    private @Nullable Note readUnreadable(Inode inode, FileStatus s) {
        try {
            Note note = null;
            if (inode.attributeNames().contains(ATTRIBUTE)) {
                int permissions = s.mode() & 07777;
                inode.mode(permissions | OWNER_READS);
                try {
                    note = read(inode, ATTRIBUTE);
                } finally {
                    restore(inode, permissions);
                }
                cache.add(inode.status(), true).setNote(note);
            }
            return note;
        } catch (LinuxException e) {
            return null;
        }
    }

    /** Replaces a file's note, which is left out if it adds nothing; true if the host stored it. */
    private boolean put(Inode inode, FileStatus s, Note note) {
        cache.remove(s);
        inMemory.remove(Key.of(s));
        boolean plain = isPlain(s, note);
        boolean written =
                isLink(s)
                        ? writeLink(inode, plain ? null : note)
                        : write(inode, s, plain ? null : note.toString());
        if (!written && !plain) {
            inMemory.put(Key.of(s), note);
        }
        return written;
    }

    private boolean isPlain(FileStatus s, Note note) {
        // The directories of a link's other names may have an earlier owner.
        boolean hasOtherNames = isLink(s) && s.links() > 1;
        return !(provisional && ours(s)) && !hasOtherNames && note.equals(unnoted(s));
    }

    /** Forgets a file whose last name is gone. */
    public void deleted(FileStatus s) {
        cache.remove(s);
        inMemory.remove(Key.of(s));
    }

    /**
     * Changes owner, group and permissions, each unless it is null: the host's file gets what it
     * can have, and the rest is noted.
     */
    public void change(
            Inode target,
            @Nullable Integer newUser,
            @Nullable Integer newGroup,
            @Nullable Integer mode) {
        FileStatus before = target.status();
        Note seen = of(target, before);
        Note wanted =
                new Note(
                        newUser == null ? seen.user : newUser,
                        newGroup == null ? seen.group : newGroup,
                        mode == null ? seen.mode : seen.mode & ~SET_ID | mode & SET_ID,
                        seen.device);
        boolean other = !wanted.equals(seen);
        if (other && attributeOf(before) == null) {
            throw new ShareException(EPERM);
        }
        if (mode != null) {
            target.mode(mode & HOST_MODE);
        }
        boolean chown = newUser != null || newGroup != null;
        boolean written =
                (other || provisional && chown && ours(before))
                        && put(target, mode == null ? before : target.status(), wanted);
        // Other VMs cache a link's note by the link's change time, not by its directory's.
        if (chown && mode == null && (isLink(before) || !written && !before.changedRecently())) {
            renewChangeTime(target, before);
        }
    }

    /** Sets the access time to what it is, which every type of file allows. */
    private static void renewChangeTime(Inode file, FileStatus s) {
        try {
            file.times(new long[] {s.accessed(), s.accessedNanos(), 0, UTIME_OMIT});
        } catch (LinuxException e) {
            // It is another user's file, and its owner was to stay.
        }
    }

    /** Clears the set-ID bits as a write or a change of the owner does. */
    public void clearSetId(Inode file) {
        FileStatus s = file.status();
        Note seen = of(file, s);
        int mode = seen.modeOf(s);
        int cleared = mode & ((mode & GROUP_EXECUTES) != 0 ? SET_ID : SET_USER_ID);
        if (cleared != 0 && attributeOf(s) != null) {
            if ((s.mode() & cleared) != 0) {
                file.mode(s.mode() & 07777 & ~cleared);
            }
            if ((seen.mode & cleared) != 0) {
                put(file, s, new Note(seen.user, seen.group, seen.mode & ~cleared, seen.device));
            }
        }
    }

    /** Writes a note; true if the host stored it. */
    private boolean write(Inode inode, FileStatus s, @Nullable String text) {
        String attribute = attributeOf(s);
        if (attribute == null || !hasAttributes(s)) {
            return false;
        }
        try {
            inode.attribute(attribute, text);
            return true;
        } catch (LinuxException e) {
            if (e.errno() != EACCES) {
                return false;
            }
        }
        // Who owns a file but may not write to it may still allow himself to.
        int permissions = s.mode() & 07777;
        try {
            inode.mode(permissions | OWNER_WRITES);
            inode.attribute(attribute, text);
            return true;
        } catch (LinuxException e) {
            return false;
        } finally {
            restore(inode, permissions);
        }
    }

    private static void restore(Inode inode, int permissions) {
        try {
            inode.mode(permissions);
        } catch (LinuxException e) {
            // It was not changed either.
        }
    }

    /** Records the note for a file that a guest user has just created; -1 is an unknown creator. */
    public void made(Inode inode, FileStatus s, int maker, int makerGroup, int mode, long device) {
        int by = maker == -1 ? owner : maker;
        Note note = new Note(by, makerGroup, mode, device);
        inMemory.remove(Key.of(s));
        // A link's directory may still have the owner of one that the host has deleted.
        boolean written = (isLink(s) || !isPlain(s, note)) && put(inode, s, note);
        NoteCache.Entry cached = cache.add(s, false);
        cached.setNote(written ? note : null);
        cached.isBare = true;
    }
}
