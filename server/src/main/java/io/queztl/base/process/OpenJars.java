package io.queztl.base.process;

import java.io.IOException;
import java.io.InputStream;
import java.util.concurrent.TimeUnit;

/**
 * Has this process keep its jars open. The JVM opens one when it first needs a class of it, which
 * may be days after the start: if a build has replaced the files meanwhile, there is none, or
 * another one.
 */
public final class OpenJars {
    /** A short run has better things to do. */
    private static final long LATER_SECONDS = 3;

    private OpenJars() {}

    /** Opens those that are not open by then, in a moment. */
    public static void holdSoon() {
        Thread.ofPlatform()
                .daemon()
                .name("queztl-jars")
                .start(() -> {
                    try {
                        TimeUnit.SECONDS.sleep(LATER_SECONDS);
                        hold();
                    } catch (InterruptedException e) {
                        Thread.currentThread().interrupt();
                    }
                });
    }

    private static void hold() {
        ClassLoader ours = OpenJars.class.getClassLoader();
        for (Module module : ModuleLayer.boot().modules()) {
            if (ours.equals(module.getClassLoader())) {
                // To look for anything is enough, and the loader never closes what it has opened.
                try (InputStream _ = module.getResourceAsStream("META-INF/none")) {
                    continue;
                } catch (IOException e) {
                    // As it was before.
                }
            }
        }
    }
}
