package io.queztl.devices.share;

import static io.queztl.devices.share.Errno.EACCES;
import static io.queztl.devices.share.Errno.EINVAL;

import io.queztl.linux.FileStatus;
import io.queztl.linux.HostFolder.Entry;
import org.jspecify.annotations.Nullable;

/**
 * A guest's POSIX ACLs, which its own kernel enforces. Where the host's file has a list, the guest
 * sees and changes that one. Others are {@link GuestAttributes} that the host does not interpret.
 * The entries that correspond to a mode are taken from the host's file whenever a list is read, so
 * it follows every {@code chmod}, also one by the host.
 */
public final class GuestAcls {
    private static final String ACCESS = "system.posix_acl_access";
    private static final String DEFAULT = "system.posix_acl_default";
    private static final int PERMISSIONS = 0777;
    private static final int SET_GROUP_ID = 02000;

    /** What a file that is about to be created gets from the umask, or from its directory. */
    public static final class Inheritance {
        private final int mode;
        private final @Nullable Acl acl;

        /** Whether the list is the host's, whose kernel passes it on. */
        private final boolean byHost;

        private Inheritance(int mode, @Nullable Acl acl, boolean byHost) {
            this.byHost = byHost;
            this.mode = mode;
            this.acl = acl;
        }

        /** The mode that the file must have. */
        public int mode() {
            return mode;
        }

        /** Whether there is anything to {@link #apply}. */
        public boolean hasAcl() {
            return acl != null;
        }

        /** Gives the new file its lists. */
        public void apply(Share share, Entry file) {
            if (acl == null) {
                return;
            }
            if (byHost) {
                share.notes().attributeAdded(file.status());
                return;
            }
            if (!acl.isMinimal()) {
                GuestAttributes.set(share, file, ACCESS, acl.withPermissions(mode).value(), 0);
            }
            if (file.type() == FileStatus.DIRECTORY) {
                GuestAttributes.set(share, file, DEFAULT, acl.value(), 0);
            }
        }
    }

    private GuestAcls() {}

    /** Whether an extended attribute is one of the two lists. */
    public static boolean isName(String name) {
        return name.equals(ACCESS) || name.equals(DEFAULT);
    }

    /** A directory's default ACL takes the place of the umask. */
    public static Inheritance inherit(Share share, Entry directory, int mode, int umask) {
        Acl acl = stored(share, directory, DEFAULT);
        int denied = acl == null ? umask : ~acl.permissions();
        return new Inheritance(
                mode & ~(denied & PERMISSIONS),
                acl,
                acl != null && isHosts(share, directory, DEFAULT));
    }

    private static boolean isHosts(Share share, Entry file, String name) {
        return name.equals(GuestAttributes.stored(share, file, name));
    }

    private static @Nullable Acl stored(Share share, Entry file, String name) {
        return GuestAttributes.get(share, file, name) instanceof String value
                ? Acl.parse(value)
                : null;
    }

    /** Returns the value of a list's attribute; null if the file has no such list. */
    public static @Nullable String get(Share share, Entry file, String name) {
        if (!(stored(share, file, name) instanceof Acl acl)) {
            return null;
        }
        FileStatus status = file.status();
        Acl seen = share.notes().asSeen(acl, status);
        return (name.equals(ACCESS) ? seen.withPermissions(status.mode()) : seen).value();
    }

    /**
     * Sets a list, and for the access list also the mode.
     *
     * @param clearSetGroupId whether the caller is not in the file's group
     */
    public static void set(
            Share share, Entry file, String name, String value, boolean clearSetGroupId) {
        if (!(Acl.parse(value) instanceof Acl acl)) {
            throw new ShareException(EINVAL);
        }
        if (name.equals(DEFAULT)) {
            if (file.type() != FileStatus.DIRECTORY) {
                throw new ShareException(EACCES);
            }
            GuestAttributes.set(share, file, DEFAULT, value, 0);
            return;
        }
        // In this order the owning group never has the permissions of the mask.
        if (!acl.isMinimal()) {
            GuestAttributes.set(share, file, ACCESS, value, 0);
        }
        share.checkWritable();
        FileStatus status = file.status();
        int before = share.notes().of(file, status).modeOf(status) & 07777;
        int mode =
                before & ~PERMISSIONS & ~(clearSetGroupId ? SET_GROUP_ID : 0) | acl.permissions();
        if (mode != before) {
            share.notes().change(file, null, null, mode);
        }
        if (acl.isMinimal()) {
            GuestAttributes.remove(share, file, ACCESS);
        }
    }
}
