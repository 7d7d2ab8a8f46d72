package io.queztl.base.process;

import java.io.IOException;
import java.io.InputStream;
import java.util.concurrent.TimeUnit;

/**
 * Keeps this process's jars open. The JVM opens a jar when it first needs one of its classes, which
 * may be days after start-up; by then a build may have deleted or replaced the file.
 */
public final class OpenJars {
    /** The delay spares short runs the work. */
    private static final long LATER_SECONDS = 3;

    private OpenJars() {}

    /** Opens all jars in the background after a short delay. */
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
                // Any lookup opens the jar, and the loader never closes it.
                try (InputStream _ = module.getResourceAsStream("META-INF/none")) {
                    continue;
                } catch (IOException e) {
                    // The jar is opened on demand instead.
                }
            }
        }
    }
}
