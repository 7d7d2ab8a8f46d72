package io.queztl.runner.cpu;

import io.queztl.base.QueztlVersion;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.emulator.PackagedCode;
import io.queztl.emulator.UntranslatedCode;
import io.queztl.guests.stock.Bundles;
import io.queztl.store.snapshot.WarmStore;
import java.io.IOException;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * The translations of the stock kernel and busybox in a package's folder {@code translations}. A
 * first run has them in place of the {@link TranslationCache}.
 */
public final class PackagedTranslations {
    private PackagedTranslations() {}

    /** Returns those of this installation; null if it is no package. */
    static @Nullable PackagedCode find() {
        return Bundles.ofPackage() instanceof Path stock
                ? new PackagedCode(stock.resolveSibling("translations"), QueztlVersion.TEXT)
                : null;
    }

    /** Writes them, with the code that the user's cache has. There are no arguments. */
    public static void main(String[] arguments) throws IOException {
        UntranslatedCode code = UntranslatedCode.ofDefaultCpu();
        String key = TranslationWriter.key(code);
        Path cached = new WarmStore(CacheFolder.of(new Home(System.getenv()))).find(key);
        if (cached == null || !(find() instanceof PackagedCode target)) {
            throw new IOException("this is no package, or the cache has no translations of it");
        }
        code.copy(cached, key, target);
    }
}
