package io.queztl.devices.share;

import static io.queztl.devices.share.Errno.EOPNOTSUPP;
import static io.queztl.devices.share.Errno.EPERM;

import io.queztl.linux.FileStatus;
import io.queztl.linux.HostFolder.Entry;
import io.queztl.linux.HostFolder.Inode;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A guest's extended attributes. Those of {@code user} are the host's own. Those of {@code
 * security} and {@code trusted}, {@link GuestAcls ACLs}, and the names that Queztl uses, are stored
 * under a prefix, where they mean nothing to the host. An ACL of the host takes the place of such a
 * one. Names and values have a byte in each character.
 */
public final class GuestAttributes {
    /** Follows the name of a file's {@link Notes note} in the prefix. */
    private static final String GUEST = ".guest.";

    private GuestAttributes() {}

    private static boolean needsPrefix(String name) {
        return name.equals(Notes.ATTRIBUTE)
                || name.startsWith(Notes.ATTRIBUTE + ".")
                || name.startsWith("security.")
                || name.startsWith("trusted.")
                || GuestAcls.isName(name);
    }

    private static boolean isSupported(String name) {
        return name.startsWith("user.") || needsPrefix(name);
    }

    private static void checkSupported(String name) {
        if (!isSupported(name)) {
            throw new ShareException(EOPNOTSUPP);
        }
    }

    /** The host's name for a guest's; null if the file can have no such attribute. */
    private static @Nullable String hostName(Share share, FileStatus status, String name) {
        if (!Notes.hasAttributes(status) || !isSupported(name)) {
            return null;
        }
        if (!needsPrefix(name)) {
            return name;
        }
        return share.notes().attributeOf(status) instanceof String note
                ? note + GUEST + name
                : null;
    }

    /** The host's name of an attribute that the file has; else null. It need not be readable. */
    static @Nullable String stored(Share share, Inode file, String name) {
        FileStatus status = file.status();
        List<String> names = share.notes().otherAttributes(file, status);
        if (GuestAcls.isName(name) && names.contains(name)) {
            return name;
        }
        for (String stored : names) {
            if (stored.endsWith(name) && stored.equals(hostName(share, status, name))) {
                return stored;
            }
        }
        return null;
    }

    /** Whether a file has an attribute. */
    public static boolean has(Share share, Inode file, String name) {
        checkSupported(name);
        return stored(share, file, name) != null;
    }

    /** Returns a value; null if there is none. */
    public static @Nullable String get(Share share, Entry file, String name) {
        checkSupported(name);
        if (!(stored(share, file, name) instanceof String stored)) {
            return null;
        }
        List<String> value = share.entitled(file, () -> valueOf(file, stored));
        return value.isEmpty() ? null : value.getFirst();
    }

    private static List<String> valueOf(Inode file, String name) {
        return file.attribute(name) instanceof String value ? List.of(value) : List.of();
    }

    /** Returns the names. */
    public static List<String> list(Share share, Entry file) {
        FileStatus status = file.status();
        String prefix =
                share.notes().attributeOf(status) instanceof String note ? note + GUEST : "";
        List<String> names = new ArrayList<>();
        for (String stored : file.attributeNames()) {
            String name = stored.startsWith(prefix) ? stored.substring(prefix.length()) : stored;
            if (GuestAcls.isName(name)
                    ? stored.equals(stored(share, file, name))
                    : stored.equals(hostName(share, status, name))) {
                names.add(name);
            }
        }
        return names;
    }

    /** Sets a value, with the flags of {@code setxattr(2)}. */
    public static void set(Share share, Entry file, String name, String value, int flags) {
        checkSupported(name);
        share.checkWritable();
        FileStatus status = file.status();
        if (!(hostName(share, status, name) instanceof String own)) {
            throw new ShareException(Notes.hasAttributes(status) ? EPERM : EOPNOTSUPP);
        }
        String stored =
                GuestAcls.isName(name) && name.equals(stored(share, file, name)) ? name : own;
        share.notes().attributeAdded(status);
        share.change(file, () -> file.setAttribute(stored, value, flags));
    }

    /** Removes one; returns false if there was none. */
    public static boolean remove(Share share, Entry file, String name) {
        checkSupported(name);
        share.checkWritable();
        if (!(stored(share, file, name) instanceof String stored)) {
            return false;
        }
        boolean removed = share.entitled(file, () -> file.removeAttribute(stored));
        // The host's list may have hidden one of a guest.
        if (GuestAcls.isName(stored) && stored(share, file, name) instanceof String hidden) {
            share.change(file, () -> file.attribute(hidden, null));
        }
        return removed;
    }

    /**
     * Makes the attributes for a copy of another user's file those that a guest sees of it.
     *
     * @param note the attribute for the original's note, or null
     */
    static void adopt(Inode original, @Nullable String note, Map<String, String> copy) {
        copy.keySet().removeIf(name -> isBeside(Notes.ATTRIBUTE, name));
        if (note == null) {
            return;
        }
        for (String name : original.attributeNames()) {
            if (isBeside(note, name) && original.attribute(name) instanceof String value) {
                copy.put(Notes.ATTRIBUTE + name.substring(note.length()), value);
            }
        }
    }

    /** Whether an attribute counts only on files whose note has that name. */
    private static boolean isBeside(String note, String name) {
        return name.startsWith(note + GUEST) || name.equals(note + LinkOwners.SUFFIX);
    }

    /** Adds a file's ACLs of the host to the attributes for a copy, as those of a guest. */
    static void adoptAcls(Inode original, Map<String, String> copy) {
        for (String name : original.attributeNames()) {
            if (GuestAcls.isName(name) && original.attribute(name) instanceof String value) {
                copy.put(Notes.ATTRIBUTE + GUEST + name, value);
            }
        }
    }
}
