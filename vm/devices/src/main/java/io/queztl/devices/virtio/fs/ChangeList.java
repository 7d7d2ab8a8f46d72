package io.queztl.devices.virtio.fs;

import io.queztl.linux.Inotify;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.SequencedSet;
import java.util.Set;

/**
 * The host's changes that the guest has yet to replay, in the agent's encoding: a letter, a path
 * and a NUL for each ({@code docs/inside/file-events.md}).
 */
final class ChangeList {
    /** Less than the agent's buffer and the window of a program's input. */
    private static final int MAX_BYTES = 512 << 10;

    private static final int MAX_UNCLOSED = 1024;

    private final List<String> changes = new ArrayList<>();

    /** The files whose modification is in the list, and not followed by another change. */
    private final Set<String> modified = new HashSet<>();

    /** The files that the host has changed. The close of any other file may be the guest's own. */
    private final SequencedSet<String> unclosed = new LinkedHashSet<>();

    private int bytes;
    private boolean overflowed;

    /** The cookie of the last change, if that is the first half of a file's rename; else 0. */
    private int renaming;

    /** Adds the change of a path in the share. */
    void add(Inotify.Event event, String path) {
        boolean directory = event.is(Inotify.IS_DIRECTORY);
        if (event.is(Inotify.DELETE | Inotify.MOVED_FROM)) {
            add(directory ? 'D' : 'd', path);
            renaming = directory || overflowed ? 0 : event.cookie();
        } else if (directory) {
            add(event.is(Inotify.ATTRIB) ? 'a' : 'C', path);
        } else if (renaming != 0 && renaming == event.cookie()) {
            changes.add('f' + changes.removeLast().substring(1));
            add('t', path);
        } else if (event.is(Inotify.MOVED_TO)) {
            add('c', path);
            rewritten(path);
        } else if (!event.is(Inotify.CLOSE_WRITE)) {
            add(event.is(Inotify.CREATE) ? 'c' : event.is(Inotify.MODIFY) ? 'm' : 'a', path);
            unclosed.addLast(path);
            if (unclosed.size() > MAX_UNCLOSED) {
                unclosed.removeFirst();
            }
        } else if (unclosed.remove(path)) {
            add('w', path);
        }
    }

    /** Adds that a file was written and closed. */
    void rewritten(String path) {
        add('m', path);
        add('w', path);
    }

    private void add(char kind, String path) {
        renaming = 0;
        if (bytes > MAX_BYTES) {
            overflow();
            return;
        }
        if (kind != 'm') {
            modified.remove(path);
        } else if (!modified.add(path)) {
            return;
        }
        changes.add(kind + path + '\0');
        bytes += path.length() + 2;
    }

    /** Notes that changes are missing, which the guest sees as a change of the folder itself. */
    void overflow() {
        overflowed = true;
    }

    /** Empties the list, and returns what it had. */
    byte[] take() {
        String all = String.join("", changes) + (overflowed ? "a.\0" : "");
        changes.clear();
        modified.clear();
        bytes = 0;
        renaming = 0;
        overflowed = false;
        return all.getBytes(StandardCharsets.ISO_8859_1);
    }
}
