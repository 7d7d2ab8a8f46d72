package io.queztl.devices.share;

import static io.queztl.devices.share.Errno.EOPNOTSUPP;
import static io.queztl.devices.share.Errno.EPERM;

import io.queztl.linux.FileStatus;
import io.queztl.linux.HostFolder.Entry;
import io.queztl.linux.HostFolder.Inode;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A guest's extended attributes. Those of {@code user} are the host's own. Those of {@code
 * security} and {@code trusted}, and the names that Queztl uses, are stored under a prefix, where
 * they mean nothing to the host. Names and values have a byte in each character.
 */
public final class GuestAttributes {
    private static final String PREFIX = Notes.ATTRIBUTE + ".guest.";

    private GuestAttributes() {}

    /** The host's name for a guest's; null if the namespace is not supported. */
    private static @Nullable String hostName(String name) {
        boolean reserved = name.equals(Notes.ATTRIBUTE) || name.startsWith(Notes.ATTRIBUTE + ".");
        if (reserved || name.startsWith("security.") || name.startsWith("trusted.")) {
            return PREFIX + name;
        }
        return name.startsWith("user.") ? name : null;
    }

    private static String supported(String name) {
        if (hostName(name) instanceof String stored) {
            return stored;
        }
        throw new ShareException(EOPNOTSUPP);
    }

    /** Another host user could give their own files any attribute under the prefix. */
    private static boolean counts(Share share, FileStatus status, String hostName) {
        return Notes.hasAttributes(status)
                && (!hostName.startsWith(PREFIX) || share.notes().ours(status));
    }

    /** Returns a value; null if there is none. */
    public static @Nullable String get(Share share, Entry file, String name) {
        String stored = supported(name);
        // Linux asks before each write, also to a file that cannot be read.
        if (!file.attributeNames().contains(stored) || !counts(share, file.status(), stored)) {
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
        List<String> names = new ArrayList<>();
        for (String stored : file.attributeNames()) {
            String name = stored.startsWith(PREFIX) ? stored.substring(PREFIX.length()) : stored;
            if (stored.equals(hostName(name)) && counts(share, status, stored)) {
                names.add(name);
            }
        }
        return names;
    }

    /** Sets a value, with the flags of {@code setxattr(2)}. */
    public static void set(Share share, Entry file, String name, String value, int flags) {
        String stored = supported(name);
        share.checkWritable();
        FileStatus status = file.status();
        if (!counts(share, status, stored)) {
            throw new ShareException(Notes.hasAttributes(status) ? EPERM : EOPNOTSUPP);
        }
        share.change(file, () -> file.setAttribute(stored, value, flags));
    }

    /** Removes one; returns false if there was none. */
    public static boolean remove(Share share, Entry file, String name) {
        String stored = supported(name);
        share.checkWritable();
        return file.attributeNames().contains(stored)
                && counts(share, file.status(), stored)
                && share.entitled(file, () -> file.removeAttribute(stored));
    }
}
