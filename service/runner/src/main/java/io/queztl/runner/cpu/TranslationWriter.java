package io.queztl.runner.cpu;

import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.FileIdentity;
import io.queztl.base.files.Home;
import io.queztl.emulator.UntranslatedCode;
import io.queztl.store.snapshot.WarmStore;
import java.io.IOException;
import java.io.InputStream;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.function.BooleanSupplier;

/** Adds to the archive of the {@link TranslationCache}, which a confined process cannot do. */
public final class TranslationWriter {
    private static final long FREE_BYTES = 1L << 30;

    /** Less than the broker allows its helper. */
    private static final Duration LIMIT = Duration.ofSeconds(30);

    private TranslationWriter() {}

    /** Returns the key of the archive for some code. */
    static String key(UntranslatedCode code) throws IOException {
        return "translations\n" + FileIdentity.ofProgram() + code.describe();
    }

    /** Translates the pages that a confined runner has sent. */
    public static void add(Home home, InputStream pages) throws IOException {
        long deadline = System.nanoTime() + LIMIT.toNanos();
        UntranslatedCode code = UntranslatedCode.read(pages);
        CacheFolder cache = CacheFolder.of(home);
        // The runner may have exited, and a cache that was deleted since must not come back.
        if (Files.exists(cache.root().resolve("warm"))) {
            add(new WarmStore(cache), key(code), code, () -> System.nanoTime() - deadline < 0);
        }
    }

    /**
     * Adds code if the archive's entry exists, and no other process is writing it. Threads take
     * turns, because closing any channel of a file releases the lock of the whole process.
     */
    static synchronized void add(
            WarmStore store, String key, UntranslatedCode code, BooleanSupplier goOn)
            throws IOException {
        Path folder = store.find(key);
        if (folder == null || folder.toFile().getUsableSpace() < FREE_BYTES) {
            return;
        }
        try (FileChannel lock =
                FileChannel.open(
                        folder.resolve("lock"),
                        StandardOpenOption.CREATE,
                        StandardOpenOption.WRITE)) {
            if (lock.tryLock() != null
                    && !code.write(
                            folder,
                            key,
                            BundledTranslations.find(store),
                            () -> goOn.getAsBoolean() && Files.exists(folder))) {
                store.discard(key); // the programs that are still in use fill the next one
            }
        }
    }
}
