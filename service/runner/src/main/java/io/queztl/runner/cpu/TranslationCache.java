package io.queztl.runner.cpu;

import io.queztl.base.CommandException;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.base.process.Privileges;
import io.queztl.emulator.PackagedCode;
import io.queztl.emulator.TranslatedCode;
import io.queztl.emulator.UntranslatedCode;
import io.queztl.linux.Broker;
import io.queztl.linux.Log;
import io.queztl.store.snapshot.WarmStore;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Keeps translated code in the cache, for later VMs that run the same pages. Snapshots do not hold
 * it, because they may come from anyone, and it runs unchecked.
 *
 * <p>A thread adds the VM's new code after some seconds, after a minute, when a snapshot is taken,
 * and when the guest has powered off. A confined process only reads the archive, and sends its
 * pages to the broker's helper. Any failure only means that later VMs translate for themselves.
 */
public final class TranslationCache implements AutoCloseable {
    /** By then a server has started, and then it has served its first clients. */
    private static final long[] PAUSE_SECONDS = {8, 60};

    /** How long the process stays for the writer: in the background, and if its user waits. */
    private static final Duration DETACHED = Duration.ofSeconds(4),
            ATTACHED = Duration.ofMillis(400);

    /** Fewer new blocks cost the next VM less than their storing costs this one. */
    private static final int LEAST_BLOCKS = 3000;

    private final WarmStore store;

    private final @Nullable TranslatedCode code;

    /** Ends the writer's pause. */
    private final Semaphore due = new Semaphore(0);

    /** Opens when the writer has ended; null if none was started. */
    private @Nullable CountDownLatch written;

    /**
     * Whether the guest's memory must no longer be read, and the blocks that were taken from it.
     */
    private boolean closed; // guarded by this

    private int blocks; // guarded by this

    private volatile long deadline = System.nanoTime() + Long.MAX_VALUE / 2;

    /** For the one VM of an accelerator. */
    public TranslationCache(Home home, SelectedAccelerator accelerator) {
        store = new WarmStore(CacheFolder.of(home));

        code = Privileges.isStrict() ? null : accelerator.translatedCode();
    }

    /**
     * To be called when the vCPUs have their state and are not running, before the process is
     * confined.
     */
    public void load() throws InterruptedException {
        TranslatedCode own = code;
        if (own == null) {
            return;
        }
        try {
            UntranslatedCode missing = own.start();
            String key = TranslationWriter.key(missing);
            Path folder = store.find(key);
            if (folder == null) {
                store.keep(key, Files::createDirectory);
            }
            CountDownLatch done = new CountDownLatch(1);
            Thread.ofPlatform()
                    .daemon()
                    .name("queztl-translations")
                    .start(() -> writeWhenDue(own, missing, key, done));
            written = done;
            open(own, folder, key);
        } catch (IOException | CommandException e) {
            Log.debug(TranslationCache.class, "the loading of translations", e);
        }
    }

    /** Like {@link #load}, which may follow, but nothing is added to the cache. */
    public void loadReadOnly() throws InterruptedException {
        if (code == null) {
            return;
        }
        try {
            String key = TranslationWriter.key(code.start());
            open(code, store.find(key), key);
        } catch (IOException | CommandException e) {
            Log.debug(TranslationCache.class, "the loading of translations", e);
        }
    }

    private void open(TranslatedCode code, @Nullable Path folder, String key)
            throws IOException, InterruptedException {
        try {
            BundledTranslations.unpack(store);
        } catch (IOException e) {
            Log.debug(TranslationCache.class, "the unpacking of queztl-stock's translations", e);
        }
        if (BundledTranslations.find(store) instanceof PackagedCode packaged) {
            code.open(packaged);
        }
        if (folder != null) {
            code.open(folder, key);
        }
    }

    /** Adds the new translations in the background. */
    public void keep() {
        due.release();
    }

    /** Frees the memory of the loaded translations, for a guest that is idle. */
    public void release() throws InterruptedException {
        if (code != null) {
            code.release();
        }
    }

    private void writeWhenDue(
            TranslatedCode own, UntranslatedCode missing, String key, CountDownLatch done) {
        try {
            int pauses = 0;
            for (boolean last = false; !last; ) {
                if (pauses == PAUSE_SECONDS.length) {
                    due.acquire();
                } else if (!due.tryAcquire(PAUSE_SECONDS[pauses], TimeUnit.SECONDS)) {
                    pauses++;
                }
                boolean enough;
                synchronized (this) {
                    last = closed;
                    enough = (closed ? blocks : own.collect()) >= LEAST_BLOCKS;
                }
                if (enough && hasTime()) {
                    write(missing, key);
                }
            }
        } catch (IOException | InterruptedException | RuntimeException e) {
            Log.debug(TranslationCache.class, "the caching of translations", e);
        } finally {
            done.countDown();
        }
    }

    private boolean hasTime() {
        return System.nanoTime() - deadline < 0;
    }

    private void write(UntranslatedCode missing, String key) throws IOException {
        if (Privileges.broker() instanceof Broker broker) {
            broker.translate(missing::moveTo);
        } else {
            TranslationWriter.add(store, key, missing, this::hasTime);
        }
    }

    /**
     * Adds the new translations of a VM that has ended. The process waits for that when it exits.
     *
     * @param detached whether the end has been reported, so that no user waits for the process
     */
    public synchronized void finish(boolean detached) {
        if (code != null && written != null && !closed) {
            blocks = code.collect();
            end(detached ? DETACHED : ATTACHED);
        }
    }

    /** To be called before the VM's memory is closed. */
    @Override
    public synchronized void close() throws IOException {
        if (!closed) {
            end(Duration.ZERO);
        }
        if (code != null) {
            code.close();
        }
    }

    private void end(Duration grace) {
        closed = true;
        deadline = System.nanoTime() + grace.toNanos();
        due.release();
        if (written instanceof CountDownLatch done) {
            try {
                Runtime.getRuntime().addShutdownHook(new Thread(() -> await(done, grace)));
            } catch (IllegalStateException e) {
                Log.debug(TranslationCache.class, "the wait for translations", e);
            }
        }
    }

    private static void await(CountDownLatch done, Duration grace) {
        try {
            boolean _ = done.await(grace.plusSeconds(1).toMillis(), TimeUnit.MILLISECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
