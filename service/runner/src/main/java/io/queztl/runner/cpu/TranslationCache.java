package io.queztl.runner.cpu;

import io.queztl.base.CommandException;
import io.queztl.base.DebugLog;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.FileIdentity;
import io.queztl.base.files.Home;
import io.queztl.emulator.TranslatedCode;
import io.queztl.store.snapshot.WarmStore;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a VM's translated code in the cache, for the warm starts, restores and forks of the same
 * booted kernel. Snapshots do not hold it, because they may come from anyone, and it runs
 * unchecked.
 *
 * <p>A restored VM that finds none writes it when it ends, or after a few seconds. So does a VM of
 * which a snapshot is taken. Any failure only means that later VMs translate for themselves.
 */
public final class TranslationCache {
    private static final String FILE = "translations";

    /** By then a server has started. */
    private static final Duration SETTLED = Duration.ofSeconds(8);

    private final WarmStore store;
    private final @Nullable TranslatedCode code;

    /** Ends the writer's wait: with true to write at once, with false to write nothing. */
    private final CompletableFuture<Boolean> due = new CompletableFuture<>();

    private @Nullable Thread writer; // guarded by this
    private volatile boolean opened;

    /** For the one VM of an accelerator. */
    public TranslationCache(Home home, SelectedAccelerator accelerator) {
        store = new WarmStore(CacheFolder.of(home));
        code = accelerator.translatedCode();
    }

    private @Nullable String key() throws IOException {
        String own = code == null ? null : code.key();
        return own == null ? null : FILE + "\n" + FileIdentity.ofProgram() + own;
    }

    /** To be called when the vCPUs have their state, and have not run. */
    public void load() {
        try {
            String key = key();
            if (code == null || key == null) {
                return;
            }
            Path found = store.find(key);
            if (found != null) {
                open(code, key, found.resolve(FILE));
            }
            if (!opened) {
                startWriter();
            }
        } catch (IOException | CommandException e) {
            DebugLog.ended(TranslationCache.class, "the loading of translations", e);
        }
    }

    private void open(TranslatedCode into, String key, Path file) {
        try {
            into.open(file);
            opened = true;
        } catch (IOException e) {
            store.discard(key);
        }
    }

    /** Writes the translations in the background, unless the cache has some for this kernel. */
    public void keep() {
        if (code != null && !opened) {
            startWriter();
            due.complete(true);
        }
    }

    private synchronized void startWriter() {
        if (writer == null) {
            writer = Thread.ofPlatform().daemon().name("queztl-translations").start(this::write);
        }
    }

    private void write() {
        try {
            boolean wanted =
                    due.completeOnTimeout(true, SETTLED.toMillis(), TimeUnit.MILLISECONDS).join();
            String key = wanted ? key() : null;
            if (code != null && key != null && store.find(key) == null) {
                store.keep(key, folder -> code.write(Files.createDirectory(folder).resolve(FILE)));
            }
        } catch (IOException | InterruptedException | RuntimeException e) {
            DebugLog.ended(TranslationCache.class, "the caching of translations", e);
        }
    }

    /**
     * To be called when the VM has ended, before its memory is closed.
     *
     * @param stopped whether it was ended from outside, so that the user is waiting
     */
    public void finish(boolean stopped) throws InterruptedException {
        due.complete(!stopped);
        Thread started;
        synchronized (this) {
            started = writer;
        }
        if (started != null) {
            started.join();
        }
        try {
            if (opened && code != null && code.isUseless() && key() instanceof String key) {
                store.discard(key);
            }
        } catch (IOException | CommandException e) {
            DebugLog.ended(TranslationCache.class, "the removal of translations", e);
        }
    }
}
