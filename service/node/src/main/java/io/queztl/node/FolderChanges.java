package io.queztl.node;

import static java.nio.file.StandardWatchEventKinds.ENTRY_CREATE;
import static java.nio.file.StandardWatchEventKinds.ENTRY_DELETE;

import io.queztl.linux.Log;
import java.io.IOException;
import java.nio.file.FileSystems;
import java.nio.file.Path;
import java.nio.file.WatchKey;
import java.nio.file.WatchService;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import org.jspecify.annotations.Nullable;

/**
 * Reports when a name in a folder is created, replaced or deleted. A user has few inotify
 * instances, so the whole process shares one. Thread-safe.
 */
final class FolderChanges {
    // Both guarded by the class.
    private static final Map<WatchKey, CountDownLatch> WATCHED = new HashMap<>();
    private static @Nullable WatchService service;

    private FolderChanges() {}

    /** Returns a latch that opens at the next change; null if the folder cannot be watched. */
    static synchronized @Nullable CountDownLatch next(Path folder) {
        try {
            WatchKey key = folder.register(service(), ENTRY_CREATE, ENTRY_DELETE);
            return WATCHED.computeIfAbsent(key, _ -> new CountDownLatch(1));
        } catch (IOException e) {
            Log.debug(FolderChanges.class, "the watch of a folder", e);
            return null;
        }
    }

    private static WatchService service() throws IOException {
        if (service == null) {
            WatchService opened = FileSystems.getDefault().newWatchService();
            Thread.ofPlatform().daemon().name("queztl-folders").start(() -> report(opened));
            service = opened;
        }
        return service;
    }

    private static void report(WatchService opened) {
        try {
            while (true) {
                changed(opened.take());
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private static synchronized void changed(WatchKey key) {
        key.cancel();
        if (WATCHED.remove(key) instanceof CountDownLatch waiting) {
            waiting.countDown();
        }
    }
}
