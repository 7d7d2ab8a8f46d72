package io.queztl.runner.cpu;

import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.emulator.UntranslatedCode;
import io.queztl.store.snapshot.WarmStore;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** Writes the {@link BundledTranslations} of a package or an artifact. */
public final class PackagedTranslations {
    private PackagedTranslations() {}

    /** Copies the code that the user's cache has into the new folder that the argument names. */
    public static void main(String[] arguments) throws IOException {
        UntranslatedCode code = UntranslatedCode.ofDefaultCpu();
        String key = TranslationWriter.key(code);
        Path cached = new WarmStore(CacheFolder.of(new Home(System.getenv()))).find(key);
        if (cached == null) {
            throw new IOException("the cache has no translations of this build");
        }
        Path target = Path.of(arguments[0]);
        code.copy(cached, key, BundledTranslations.in(target));
        if (Files.isDirectory(target)) {
            Files.writeString(
                    target.resolve(BundledTranslations.NOTICE),
                    "These files hold pages of Linux and BusyBox, and translations of them."
                            + " See SOURCES.txt beside the stock kernel.\n");
        }
    }
}
