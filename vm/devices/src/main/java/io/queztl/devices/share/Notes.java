package io.queztl.devices.share;

import static io.queztl.devices.share.Errno.*;

import io.queztl.linux.FileStatus;
import io.queztl.linux.HostFolder;
import io.queztl.linux.HostFolder.Inode;
import io.queztl.linux.LinuxException;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * What the guest has given files that they do not get on the host, where all belong to the user who
 * runs the VM and none is a trap: another owner, the set-id bits, the type of a FIFO, socket or
 * device. It is noted in the extended attribute {@value #ATTRIBUTE} of the file, so that the next
 * VM knows it, too; where the host keeps no such attributes, as for symbolic links, in memory.
 */
public final class Notes {
    static final String ATTRIBUTE = "user.queztl";

    /** Set-user-id and set-group-id. */
    public static final int SET_ID = 06000;

    private static final int TYPE = 0170000;
    private static final int HOST_MODE = 01777;
    private static final int NOBODY = 65534;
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
            return "%d %d %o %d"
                    .formatted(
                            Integer.toUnsignedLong(user),
                            Integer.toUnsignedLong(group),
                            mode,
                            device);
        }

        static @Nullable Note parse(String text) {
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

    private final int user = HostFolder.user();
    private final int group = HostFolder.group();
    private final Map<Long, Note> inMemory =
            new LinkedHashMap<>() {
                private static final long serialVersionUID = 1L;

                @Override
                protected boolean removeEldestEntry(Map.Entry<Long, Note> eldest) {
                    return size() > MOST_IN_MEMORY;
                }
            };
    private final NoteCache cache = new NoteCache();
    private final long home;
    private final int owner;
    private final int ownerGroup;

    /**
     * @param home the device of the shared folder
     * @param owner the owner that the guest sees for files of the user who runs the VM
     * @param ownerGroup the group that the guest sees for those files
     */
    Notes(long home, int owner, int ownerGroup) {
        this.home = home;
        this.owner = owner;
        this.ownerGroup = ownerGroup;
    }

    /**
     * Returns the extended attributes that a copy of a file needs to look the same to a guest. The
     * copy belongs to the user who makes it, has no set-id bits, and is a regular file if the
     * original is a special one.
     */
    public static Map<String, String> attributesOfCopy(Inode inode, FileStatus s) {
        Map<String, String> attributes = inode.userAttributes();
        Notes notes = new Notes(s.device(), 0, 0);
        boolean special = s.type() != FileStatus.REGULAR && s.type() != FileStatus.DIRECTORY;
        int lost = s.mode() & (special ? SET_ID | TYPE : SET_ID);
        if (!notes.ours(s) || lost != 0) {
            Note seen = notes.of(inode, s);
            Note note = new Note(seen.user, seen.group, seen.mode | lost, seen.deviceOf(s));
            attributes.put(ATTRIBUTE, note.toString());
        }
        return attributes;
    }

    private long key(FileStatus s) {
        return Share.number(s.inode(), s.device(), home);
    }

    /** True for a file whose note counts; another's could make any of it. */
    public boolean ours(FileStatus s) {
        return s.user() == user;
    }

    /** A file as the guest sees it. */
    public Note of(Inode inode, FileStatus s) {
        Note noted = ours(s) ? noted(inode, s) : null;
        if (noted != null) {
            return noted;
        }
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
        if (s.type() == FileStatus.REGULAR || s.type() == FileStatus.DIRECTORY) {
            if (cache.get(s) instanceof Note cached) {
                return cached;
            }
            boolean settled = !s.changedRecently();
            String text = inode.attribute(ATTRIBUTE);
            if (text != null) {
                Note note = Note.parse(text);
                if (note != null && settled) {
                    cache.put(s, note);
                }
                return note;
            }
        }
        return inMemory.isEmpty() ? null : inMemory.get(key(s));
    }

    /** Notes something of a file that is ours; what goes without saying is not written. */
    public void put(Inode inode, FileStatus s, Note note) {
        cache.remove(s);
        long key = key(s);
        boolean plain =
                note.user == owner
                        && note.group == ownerGroup
                        && note.mode == 0
                        && note.device == 0;
        Note known = inMemory.isEmpty() ? null : inMemory.remove(key);
        if (plain && known == null && inode.attribute(ATTRIBUTE) == null) {
            return;
        }
        if (!write(inode, s, plain ? null : note.toString()) && !plain
                || (s.mode() & OWNER_READS) == 0) {
            inMemory.put(key, note);
        }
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
        if (other && !ours(before)) {
            throw new ShareException(EPERM);
        }
        if (mode != null) {
            target.mode(mode & HOST_MODE);
        }
        if (other || mode != null && (mode & OWNER_READS) == 0 && ours(before)) {
            put(target, mode == null ? before : target.status(), wanted);
        }
    }

    /** Writes a note; true if the host stored it. */
    private static boolean write(Inode inode, FileStatus s, @Nullable String text) {
        if (s.type() != FileStatus.REGULAR && s.type() != FileStatus.DIRECTORY) {
            return false;
        }
        try {
            inode.attribute(ATTRIBUTE, text);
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
            inode.attribute(ATTRIBUTE, text);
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
        put(inode, s, new Note(by, makerGroup, mode, device));
    }
}
