package io.queztl.runner.cpu;

import io.queztl.base.QueztlVersion;
import io.queztl.base.files.FileIdentity;
import io.queztl.emulator.PackagedCode;
import io.queztl.guests.stock.Bundles;
import io.queztl.store.snapshot.WarmStore;
import java.io.IOException;
import java.net.URL;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * The translations of the stock kernel and busybox that come with a package, or with the artifact
 * {@code queztl-stock}. A first run has them in place of the {@link TranslationCache}.
 */
final class BundledTranslations {
    /** Says where the files beside it come from, and marks them in a jar. */
    static final String NOTICE = "SOURCES.txt";

    private static final String FOLDER = "translations";

    private BundledTranslations() {}

    /** Returns the package's, or the artifact's after {@link #unpack}; otherwise null. */
    static @Nullable PackagedCode find(WarmStore store) throws IOException {
        if (Bundles.ofPackage() instanceof Path stock
                && Files.isDirectory(stock.resolveSibling(FOLDER))) {
            return in(stock.resolveSibling(FOLDER));
        }
        return inArtifact() != null && store.find(unpackedKey()) instanceof Path folder
                ? in(folder)
                : null;
    }

    /** Copies the artifact's into the cache, since a compressed file cannot be read at random. */
    static void unpack(WarmStore store) throws IOException, InterruptedException {
        if (find(store) == null && inArtifact() instanceof URL notice) {
            store.keep(unpackedKey(), folder -> Bundles.unpack(notice, folder));
        }
    }

    private static @Nullable URL inArtifact() {
        return Bundles.inArtifact(FOLDER + "/" + NOTICE);
    }

    private static String unpackedKey() throws IOException {
        return "translations of queztl-stock\n" + FileIdentity.ofProgram();
    }

    /** Returns the archive of this version in a folder. */
    static PackagedCode in(Path folder) {
        return new PackagedCode(folder, QueztlVersion.TEXT);
    }
}
