package io.queztl.base.process;

import io.queztl.base.CommandException;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.DemoNode;
import io.queztl.base.files.Home;
import io.queztl.linux.Log;
import io.queztl.linux.OwnProcess;
import java.io.File;
import java.io.IOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The JVM's cache of loaded classes, with which a VM starts in two thirds of the time. The script
 * {@code queztl} builds it after a training run, which this class starts: a user's guest that took
 * over a recording JVM could plant code in all commands.
 */
public final class AotCache {
    /** The system property in which the script names the cache, which may not exist yet. */
    private static final String FILE = "queztl.aot";

    /** The system property in which the script names itself. */
    private static final String SCRIPT = "queztl.script";

    /** The system property that names the {@link DaemonKind} of a daemon's training run. */
    private static final String TRAINED_KIND = "queztl.training.daemon";

    private static final String OPTION = "-XX:AOTCache=";

    private static final String TRAINING_MAIN = "io.queztl.runner.TrainingMain";

    /** A training run that has not ended after this time has failed. */
    private static final long MAX_MINUTES = 10;

    /** Lets the VM that has just been started go first. */
    private static final int DELAY_SECONDS = 20;

    /**
     * Runs the smallest VM at low priority, invisible to other commands. The script builds the
     * cache after that run. Arguments: the script, the delay, a process whose exit ends the delay
     * or 0, and the claim, which is gone if the user has deleted the cache.
     */
    private static final String TRAIN_BY_SCRIPT =
            """
            (
                left=$1
                while [ $((left -= 1)) -ge 0 ] && kill -0 $2; do sleep 1; done
                [ -e "$3" ] && folder=$(mktemp -d) || exit
                XDG_RUNTIME_DIR=$folder nice -n 19 "$0" run -m 128M --exec true
                rm -rf "$folder"
            ) &
            """;

    /**
     * Does both steps without the script, and without a delay, because a test run may be short.
     * Arguments: the cache, the JVM's command.
     */
    private static final String TRAIN =
            """
            java=$1
            shift
            find "${0%/*}" -maxdepth 1 -type f -name '*.aot*' -mtime +30 -exec rm -f {} +
            folder=$(mktemp -d) || exit
            XDG_RUNTIME_DIR=$folder nice -n 19 "$java" -XX:TieredStopAtLevel=1 -XX:AOTMode=record \\
                "-XX:AOTConfiguration=$folder/conf" "-Dqueztl.training=$folder/ran" "$@"
            [ -e "$folder/ran" ] && nice -n 19 "$java" -XX:AOTMode=create \\
                "-XX:AOTConfiguration=$folder/conf" "-XX:AOTCache=$0.$$" "$@" &&
                [ -s "$0.$$" ] && mv -f "$0.$$" "$0" && rm -f "$0.begun"
            rm -rf "$folder" "$0.$$"
            """;

    /** The daemon's caches: the JVM rejects a cache of other modules than its own. */
    private enum DaemonKind {
        /** For a daemon that does not vote, and so should not load Ratis. */
        PLAIN(".plain.aot"),
        /** For voters and the nodes of a demo. */
        VOTER(".daemon.aot");

        private final String suffix;

        DaemonKind(String suffix) {
            this.suffix = suffix;
        }

        private Path beside(String cache) {
            return Path.of(cache.replaceFirst("[.]aot$", suffix));
        }
    }

    private AotCache() {}

    /** Whether this process is the training run of the cache for voters. */
    public static boolean trainsVoter() {
        return DaemonKind.VOTER.name().equals(System.getProperty(TRAINED_KIND));
    }

    /** Adds the script's cache, if it exists, to the command of another process. */
    static void addTo(List<String> command) {
        String file = System.getProperty(FILE);
        addTo(command, file == null ? null : Path.of(file));
    }

    /** Adds a cache, if it exists, to the command of another process. */
    static void addTo(List<String> command, @Nullable Path file) {
        if (file != null
                && !command.isEmpty()
                && command.stream().noneMatch(argument -> argument.startsWith(OPTION))
                && file.toFile().length() > 0) {
            command.add(1, OPTION + file);
        }
    }

    /** Removes the script's caches from a command. */
    static void removeFrom(List<String> command) {
        String file = System.getProperty(FILE);
        if (file != null) {
            command.removeAll(all(file).map(each -> OPTION + each).toList());
        }
    }

    /** Gives a daemon's command the cache for its kind. */
    static void useDaemons(List<String> command, Home home) {
        if (System.getProperty(FILE) instanceof String file && QueztlProgram.isMainModule()) {
            removeFrom(command);
            addTo(command, kindOf(home).beside(file));
        }
    }

    private static DaemonKind kindOf(Home home) {
        boolean voter =
                home.environment().containsKey(DemoNode.VARIABLE)
                        || Files.exists(DataFolder.of(home).resolve("cluster/raft"));
        return voter ? DaemonKind.VOTER : DaemonKind.PLAIN;
    }

    private static Stream<Path> all(String file) {
        return Stream.of(
                Path.of(file), DaemonKind.PLAIN.beside(file), DaemonKind.VOTER.beside(file));
    }

    /**
     * Starts the training run of the cache that this node's next daemon will use, unless that
     * exists or is being built. With it, a daemon starts in less than half the time. Returns at
     * once.
     */
    public static void makeForDaemon(Home home) {
        make(kindOf(home), home);
    }

    /** Like {@link #makeForDaemon}, for a member of a cluster, which may become a voter. */
    public static void makeForMember(Home home) {
        make(DaemonKind.VOTER, home);
    }

    private static void make(DaemonKind kind, Home home) {
        String file = System.getProperty(FILE);
        try {
            if (file != null
                    && QueztlProgram.isMainModule()
                    && !QueztlProgram.isTraining()
                    && claim(kind.beside(file))) {
                ProcessBuilder builder = QueztlProgram.daemon(home);
                removeFrom(builder.command());
                builder.command().add(1, "-D" + TRAINED_KIND + "=" + kind);
                // In the background, so that the run is no child of the daemon.
                builder.command()
                        .addAll(
                                0,
                                List.of(
                                        "sh",
                                        "-c",
                                        "(sleep %d\n%s) &".formatted(DELAY_SECONDS, TRAIN),
                                        kind.beside(file).toString()));
                builder.environment()
                        .keySet()
                        .removeIf(name ->
                                name.startsWith("QUEZTL_") || name.equals("XDG_RUNTIME_DIR"));
                start(builder);
            }
        } catch (IOException | CommandException e) {
            Log.debug(AotCache.class, "a training run for the daemon's AOT cache", e);
        }
    }

    /** Returns the cache of a JVM, which may not exist yet; null with {@code QUEZTL_AOT=off}. */
    static @Nullable Path fileOf(ClassPathJvm jvm, Home home) {
        boolean off = "off".equals(home.environment().get("QUEZTL_AOT"));
        return off ? null : folder(home).resolve(jvm.key() + ".aot");
    }

    /** Returns the folder of the caches, which need not exist. */
    public static Path folder(Home home) {
        String setting = home.environment().getOrDefault("QUEZTL_AOT", "");
        return setting.startsWith("/")
                ? Path.of(setting)
                : CacheFolder.of(home).root().resolve("aot");
    }

    /** Returns whether a file is a cache of the installation that runs this process. */
    public static boolean isCurrent(Path file) {
        return System.getProperty(FILE) instanceof String own && all(own).anyMatch(file::equals);
    }

    /** Starts a training run unless the cache exists or is being built. Returns at once. */
    public static void make(Home home) {
        make(home, DELAY_SECONDS, 0);
    }

    /** Like {@link #make(Home)}, for a VM in this process, which is not confined yet. */
    public static void makeAfterThisRun(Home home) {
        if (System.getProperty(FILE) != null) {
            make(home, DELAY_SECONDS, OwnProcess.pid());
        }
    }

    static void make(Home home, int delaySeconds, long awaitedPid) {
        String file = System.getProperty(FILE);
        String script = System.getProperty(SCRIPT);
        try {
            if (file != null && script != null) {
                if (claim(Path.of(file))) {
                    start(
                            HostProgram.builder(
                                    List.of(
                                            "sh",
                                            "-c",
                                            TRAIN_BY_SCRIPT,
                                            script,
                                            "" + delaySeconds,
                                            "" + awaitedPid,
                                            file + ".begun"),
                                    home));
                }
            } else if (!QueztlProgram.isMainModule()) {
                trainClassPath(home);
            }
        } catch (IOException | CommandException e) {
            Log.debug(AotCache.class, "a training run for the AOT cache", e);
        }
    }

    private static void trainClassPath(Home home) throws IOException {
        ClassPathJvm jvm = ClassPathJvm.of(home);
        Path file = fileOf(jvm, home);
        if (file != null && claim(file)) {
            List<String> command = new ArrayList<>(List.of("sh", "-c", TRAIN, file.toString()));
            command.addAll(jvm.command(home, false));
            command.add(TRAINING_MAIN);
            ProcessBuilder builder = HostProgram.builder(command, home);
            ClassPathJvm.adjust(builder.environment());
            builder.environment().remove("XDG_RUNTIME_DIR");
            start(builder);
        }
    }

    /** Returns whether the cache is missing, and no other process is building it. */
    private static boolean claim(Path file) throws IOException {
        if (Files.exists(file)) {
            return false;
        }
        Path begun = Path.of(file + ".begun");
        if (Files.exists(begun)) {
            long age = System.currentTimeMillis() - Files.getLastModifiedTime(begun).toMillis();
            if (age < TimeUnit.MINUTES.toMillis(MAX_MINUTES)) {
                return false;
            }
            Files.deleteIfExists(begun);
        }
        Files.createDirectories(file.resolveSibling(""));
        try {
            Files.createFile(begun);
            return true;
        } catch (FileAlreadyExistsException e) {
            return false;
        }
    }

    private static void start(ProcessBuilder builder) throws IOException {
        builder.directory(new File("/"))
                .redirectInput(new File("/dev/null"))
                .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                .redirectError(ProcessBuilder.Redirect.DISCARD)
                .start();
    }
}
