package io.queztl.devices.share;

/**
 * The identity of a host file, whatever its names are.
 *
 * @param inode its number, which a later file may get again
 * @param birth a hash of its creation time, which tells those two apart; 0 if unknown
 * @param device a hash of its device: 0 for that of the shared folder, or {@link #ANY_DEVICE}
 */
public record FileId(long inode, int birth, int device) {
    /** The device of an identity that was saved, since a host numbers its devices anew at boot. */
    public static final int ANY_DEVICE = -1;

    /** Whether a file that exists now is this one. */
    public boolean matches(FileId now) {
        return inode == now.inode
                && birth == now.birth
                && (device == now.device || device == ANY_DEVICE);
    }
}
