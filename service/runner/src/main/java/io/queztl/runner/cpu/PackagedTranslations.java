package io.queztl.runner.cpu;

import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.emulator.PackagedCode;
import io.queztl.emulator.UntranslatedCode;
import io.queztl.store.snapshot.WarmStore;
import java.io.IOException;
import java.nio.file.Path;

/**
 * Writes the translations of the stock kernel and busybox into a package's folder {@code
 * translations}. A first run has them in place of the {@link TranslationCache}.
 */
public final class PackagedTranslations {
    private PackagedTranslations() {}

    /** Copies the code that the user's cache has. There are no arguments. */
    public static void main(String[] arguments) throws IOException {
        UntranslatedCode code = UntranslatedCode.ofDefaultCpu();
        String key = TranslationWriter.key(code);
        Path cached = new WarmStore(CacheFolder.of(new Home(System.getenv()))).find(key);
        if (cached == null || !(TranslationWriter.packaged() instanceof PackagedCode target)) {
            throw new IOException("this is no package, or the cache has no translations of it");
        }
        code.copy(cached, key, target);
    }
}
