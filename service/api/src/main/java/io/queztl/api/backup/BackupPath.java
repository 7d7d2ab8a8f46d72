package io.queztl.api.backup;

import java.util.ArrayDeque;
import java.util.Deque;
import org.jspecify.annotations.Nullable;

/**
 * A file or folder in a backup.
 *
 * @param backup the name of a backup, or of a VM for its newest
 * @param source the volume or disk that has it; null if the path is one of the guest
 */
public record BackupPath(String backup, @Nullable String source, String path) {
    /** Makes the path absolute, without {@code .}, {@code ..} and surplus slashes. */
    public BackupPath {
        Deque<String> names = new ArrayDeque<>();
        for (String name : path.split("/", -1)) {
            if (name.equals("..")) {
                names.pollLast();
            } else if (!name.isEmpty() && !name.equals(".")) {
                names.add(name);
            }
        }
        path = "/" + String.join("/", names);
    }

    /** Returns the name under which an archive has it. */
    public String topName() {
        return path.equals("/") ? "files" : path.substring(path.lastIndexOf('/') + 1);
    }

    @Override
    public String toString() {
        return backup + " " + (source == null ? "" : source + ":") + path;
    }
}
