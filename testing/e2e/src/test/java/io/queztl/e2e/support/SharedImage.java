package io.queztl.e2e.support;

import com.sun.net.httpserver.HttpServer;
import io.queztl.api.spec.ImageReference;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.guests.oci.ImageStore;
import java.io.IOException;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * An image with busybox for all tests of this JVM, so that they share its disk and its cached
 * guests. The first test that needs it pulls it, and so does the next after one has deleted it. The
 * other test JVM has another image, since it may delete its own at any time.
 */
public final class SharedImage {
    private static @Nullable String name;

    private SharedImage() {}

    /** Returns its name, in a registry that this JVM serves. */
    public static synchronized String name() throws IOException {
        if (name == null) {
            HttpServer registry = ExampleImages.serve(Path.of("/bin/busybox"));
            String served = "127.0.0.1:%d/example:1".formatted(registry.getAddress().getPort());
            Runtime.getRuntime()
                    .addShutdownHook(
                            new Thread(() -> store().remove(ImageReference.parse(served))));
            name = served;
        }
        return name;
    }

    /** Whether a full name is its. */
    public static synchronized boolean is(String reference) {
        return reference.equals(name);
    }

    /** Whether it need not be pulled. */
    public static boolean isStored() throws IOException {
        return store().find(ImageReference.parse(name())) != null;
    }

    /** Returns the store that the tests' engines share. */
    public static ImageStore store() {
        Home home = new Home(System.getenv());
        return new ImageStore(CacheFolder.of(home), home, _ -> {});
    }
}
