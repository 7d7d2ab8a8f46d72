package io.queztl.devices.share;

import io.queztl.linux.HostFolder;
import io.queztl.linux.HostFolder.Entry;
import io.queztl.linux.HostFolder.OpenFile;
import io.queztl.linux.LinuxException;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The owner that a guest sees for those files of the host's user that have no {@link Notes note}.
 *
 * @param provisional whether the next VM may see another, so that all new files need a note
 */
public record DefaultOwner(int user, int group, boolean provisional) {
    private static final String ATTRIBUTE = Notes.ATTRIBUTE + ".owner";
    private static final Pattern FORM = Pattern.compile("(\\d{1,10}) (\\d{1,10})");
    private static final int XATTR_CREATE = 1;

    /**
     * Returns the default owner of a volume, which its first user records for all later ones. A
     * volume with files but no record is from an earlier version, and its files are those of an
     * unknown user. Root and readers leave it undecided, since they are often only making a backup.
     *
     * @param user the user of the VM's command
     */
    public static DefaultOwner ofVolume(HostFolder volume, int user, int group, boolean writable) {
        try (Entry root = volume.find("")) {
            if (recorded(root) instanceof DefaultOwner owner) {
                return owner;
            }
            if ((user == 0 || !writable) && !isEmpty(root)) {
                return new DefaultOwner(user, group, true);
            }
            try {
                root.setAttribute(
                        ATTRIBUTE,
                        Integer.toUnsignedString(user) + " " + Integer.toUnsignedString(group),
                        XATTR_CREATE);
                try (OpenFile folder = root.open(0)) {
                    folder.sync(false);
                }
            } catch (LinuxException e) {
                if (recorded(root) instanceof DefaultOwner owner) {
                    return owner; // another VM was first
                }
                return new DefaultOwner(user, group, e.errno() != Errno.EOPNOTSUPP);
            }
            return new DefaultOwner(user, group, false);
        } catch (LinuxException e) {
            return new DefaultOwner(user, group, true); // a guest has made the folder unreadable
        }
    }

    private static @Nullable DefaultOwner recorded(Entry root) {
        Matcher m = FORM.matcher(String.valueOf(root.attribute(ATTRIBUTE)));
        return m.matches()
                ? new DefaultOwner(
                        (int) Long.parseLong(m.group(1)), (int) Long.parseLong(m.group(2)), false)
                : null;
    }

    private static boolean isEmpty(Entry root) {
        try (OpenFile folder = root.open(0)) {
            return DirectoryEntry.parse(folder.entries(0, 1024)).stream()
                    .allMatch(DirectoryEntry::isDot);
        }
    }
}
