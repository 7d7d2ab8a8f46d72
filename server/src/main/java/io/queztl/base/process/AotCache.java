package io.queztl.base.process;

import io.queztl.base.DebugLog;
import java.io.IOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;

/**
 * The JVM's cache of loaded classes and profiles, with which a VM starts in two thirds of the time.
 * The script {@code queztl} makes it after a run in the foreground, and says where; whoever only
 * ever has VMs in the background, as Docker's clients do, has one made by a run of its own.
 */
public final class AotCache {
    /** Where it is, or will be. */
    private static final String FILE = "queztl.aot";

    /** The script. */
    private static final String SCRIPT = "queztl.script";

    private static final String OPTION = "-XX:AOTCache=";

    /** A run that makes it has ended after so long, or never will. */
    private static final long MOST_MINUTES = 10;

    /** The VM that has just been started is not to wait for it. */
    private static final int PAUSE_SECONDS = 20;

    /**
     * The smallest VM, which other commands do not see, when the host has nothing better to do. The
     * script goes on for a moment after it.
     */
    private static final String MAKE =
            """
            sleep $1
            folder=$(mktemp -d) || exit
            XDG_RUNTIME_DIR=$folder nice -n 19 "$0" run -m 128M --exec true
            rm -rf "$folder"
            """;

    private AotCache() {}

    /** Has another process of Queztl use it, if it is there. */
    static void addTo(List<String> command) {
        String file = System.getProperty(FILE);
        if (file != null
                && !command.isEmpty()
                && command.stream().noneMatch(word -> word.startsWith(OPTION))
                && Path.of(file).toFile().length() > 0) {
            // A cache that the JVM does not accept is no reason to trouble anybody.
            command.addAll(
                    1, List.of(OPTION + file, "-Xlog:disable", "-Xlog:all=error,aot*=off:stderr"));
        }
    }

    /** Has it made, if nobody has or does. Returns at once. */
    public static void make() {
        make(PAUSE_SECONDS);
    }

    static void make(int pause) {
        String file = System.getProperty(FILE);
        String script = System.getProperty(SCRIPT);
        if (file == null || script == null || Files.exists(Path.of(file))) {
            return;
        }
        try {
            Path begun = Path.of(file + ".begun");
            if (Files.exists(begun)) {
                long age = System.currentTimeMillis() - Files.getLastModifiedTime(begun).toMillis();
                if (age < TimeUnit.MINUTES.toMillis(MOST_MINUTES)) {
                    return;
                }
                Files.deleteIfExists(begun);
            }
            Files.createFile(begun);
            Process _ =
                    new ProcessBuilder("sh", "-c", MAKE, script, "" + pause)
                            .directory(Path.of("/").toFile())
                            .redirectInput(Path.of("/dev/null").toFile())
                            .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                            .redirectError(ProcessBuilder.Redirect.DISCARD)
                            .start();
        } catch (FileAlreadyExistsException e) {
            // Another process does it.
        } catch (IOException e) {
            DebugLog.ended(AotCache.class, "a run for the AOT cache", e);
        }
    }
}
