package io.queztl.e2e.support;

import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.Home;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/**
 * Fills the cache folder that the build gives to each test JVM, so that no other JVM decides which
 * images, cached guests and translations a test finds. Only downloads are shared, through the
 * user's cache, before and after each class. JUnit finds this extension on the class path.
 */
public final class OwnCache implements BeforeAllCallback, AfterAllCallback {
    private static final String DOWNLOADS = "{debian*,firmware,llvm}";

    /** The user's {@code XDG_CACHE_HOME}; null unless {@code scripts/test.sh} runs the tests. */
    private static final @Nullable String USERS_HOME = System.getProperty("queztl.test.cache");

    private static final CacheFolder OWN = CacheFolder.of(new Home(System.getenv()));

    private static boolean prepared;

    @Override
    public void beforeAll(ExtensionContext context) throws Exception {
        if (USERS_HOME != null) {
            CacheFolder users = cacheIn(USERS_HOME);
            if (!prepared) {
                prepare(USERS_HOME);
                prepared = true;
            }
            shareDownloads(users, OWN);
        }
    }

    @Override
    public void afterAll(ExtensionContext context) throws IOException {
        if (USERS_HOME != null) {
            shareDownloads(OWN, cacheIn(USERS_HOME));
        }
    }

    private static CacheFolder cacheIn(String cacheHome) {
        return CacheFolder.of(new Home(Map.of("XDG_CACHE_HOME", cacheHome)));
    }

    private static void prepare(String usersHome) throws IOException, InterruptedException {
        ProcessBuilder setUp = Launcher.setUp("commands");
        setUp.environment().put("XDG_CACHE_HOME", usersHome);
        Tool.run(setUp);
        CacheFolder users = cacheIn(usersHome);
        if (!Files.exists(OWN.folder("").resolve("suites"))) {
            Files.deleteIfExists(OWN.root().resolve("suites")); // the user's cache was deleted
            Files.createSymbolicLink(OWN.root().resolve("suites"), users.folder("suites"));
        }
    }

    /** A download appears as a whole; an empty folder is none yet. */
    private static void shareDownloads(CacheFolder from, CacheFolder to) throws IOException {
        try (DirectoryStream<Path> all = Files.newDirectoryStream(from.folder(""), DOWNLOADS)) {
            for (Path folder : all) {
                String name = String.valueOf(folder.getFileName());
                if (hasFiles(folder) && !hasFiles(to.root().resolve(name))) {
                    link(folder, to.folder(""), name);
                }
            }
        }
    }

    private static void link(Path folder, Path cache, String name) throws IOException {
        Path copy = Files.createTempDirectory(cache, ".shared-");
        try {
            SharedCache.linkTree(folder, copy);
            Files.move(copy, cache.resolve(name), StandardCopyOption.ATOMIC_MOVE);
        } catch (IOException e) {
            // Another JVM was first.
            FileTrees.deleteQuietly(copy);
        }
    }

    private static boolean hasFiles(Path folder) {
        return folder.toFile().list((_, name) -> !name.startsWith(".")) instanceof String[] names
                && names.length > 0;
    }
}
