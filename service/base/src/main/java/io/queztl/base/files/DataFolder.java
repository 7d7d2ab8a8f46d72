package io.queztl.base.files;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.Reasons;
import java.io.IOException;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;

/**
 * The folder for the user's persistent data: {@code $XDG_DATA_HOME/queztl}, or {@code
 * ~/.local/share/queztl}.
 */
public final class DataFolder {
    private DataFolder() {}

    /**
     * The one that the environment names; it need not exist yet.
     *
     * @param home of the node
     */
    public static Path of(Home home) {
        Path own = ofUser(home);
        return DemoNode.within(own, own, home);
    }

    /** The folder that the XDG variables name, whichever {@link DemoNode} is selected. */
    static Path ofUser(Home home) {
        String data = home.environment().getOrDefault("XDG_DATA_HOME", "");
        // The specification says that a relative path is to be ignored.
        Path base =
                data.startsWith("/")
                        ? Path.of(data)
                        : CacheFolder.userHome(home).resolve(".local/share");
        return base.resolve("queztl");
    }

    /** Creates the folder of a store, and its missing parents, for this user only. */
    public static Path createPrivate(Path folder) throws IOException {
        return DurableFiles.createFolders(
                folder,
                PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
    }

    /** Returns the error for a data folder that cannot be used. */
    public static CommandException refused(Path folder, String what, IOException e) {
        return new CommandException(
                ErrorCode.HOST_FAILURE,
                "%s: %s (%s); set XDG_DATA_HOME to a writable folder."
                        .formatted(what, folder, Reasons.of(e)),
                e);
    }
}
