package io.queztl.base.process;

import io.queztl.base.files.DemoNode;
import io.queztl.base.files.Home;
import io.queztl.linux.Log;
import io.queztl.linux.OwnProcess;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.StringJoiner;

/**
 * How {@code HelperMain} is started. That JVM is not confined, and gets only those of this
 * process's options that its AOT cache needs.
 */
public final class HelperJvm {
    private static final String MAIN = "io.queztl.runner.confine.HelperMain";
    private static final String CLI_MODULE = "io.queztl.cli";

    /** The prefixes of this process's options that name its AOT cache, or make that usable. */
    private static final List<String> AOT_OPTIONS =
            List.of(
                    "-XX:AOTCache=",
                    "-XX:+UnlockDiagnosticVMOptions",
                    "-XX:-AOT",
                    "-XX:ArchiveRelocationMode=",
                    "-XX:-BytecodeVerificationRemote",
                    "-Xbootclasspath/a:",
                    "-Djava.lang.invoke.",
                    "-Djdk.reflect.");

    private static final List<String> OPTIONS =
            List.of(
                    "-XX:+IgnoreUnrecognizedVMOptions",
                    "-XX:+UseSerialGC",
                    "-Xms16m",
                    "-Xmn8m",
                    "-Xmx256m",
                    "-XX:TieredStopAtLevel=1",
                    "-XX:-UsePerfData",
                    "-Xlog:disable");

    /** What the JVM needs to start, and to encode the names of files as this one does. */
    private static final List<String> JVM_VARIABLES =
            List.of("LANG", "LC_ALL", "LC_CTYPE", "LOCPATH", "LD_LIBRARY_PATH");

    private static final List<String> FOLDER_VARIABLES =
            List.of(
                    "HOME",
                    "XDG_CACHE_HOME",
                    "XDG_DATA_HOME",
                    "XDG_RUNTIME_DIR",
                    DemoNode.VARIABLE);

    private HelperJvm() {}

    /** Returns a helper for this process to start itself, before it is confined. */
    public static ProcessBuilder builder(Home home, String job) {
        List<String> command = command(home);
        command.add(job);
        ProcessBuilder builder = HostProgram.builder(command, home);
        builder.environment().keySet().retainAll(JVM_VARIABLES);
        return builder;
    }

    static List<String> environment(Home home) {
        return variables(home.environment(), JVM_VARIABLES);
    }

    /** The broker appends the job. */
    static List<String> command(Home home) {
        List<String> command = new ArrayList<>();
        command.add(System.getProperty("java.home") + "/bin/java");
        command.addAll(OPTIONS);
        ProcessText.commandLine().stream()
                .takeWhile(word -> !word.equals("-m") && !word.equals("-cp"))
                .filter(word -> AOT_OPTIONS.stream().anyMatch(word::startsWith))
                .forEach(command::add);
        command.add("-Duser.dir=" + Path.of("").toAbsolutePath());
        command.addAll(
                HelperJvm.class.getModule().isNamed()
                        ? List.of(
                                "--enable-native-access=io.queztl.linux",
                                "-p",
                                absolute("jdk.module.path"),
                                "-m",
                                CLI_MODULE.equals(System.getProperty("jdk.module.main"))
                                        ? CLI_MODULE + "/io.queztl.cli.HelperEntry"
                                        : "io.queztl.runner/" + MAIN)
                        : List.of(
                                "--enable-native-access=ALL-UNNAMED",
                                "-cp",
                                absolute("java.class.path"),
                                MAIN));
        command.add(Long.toString(OwnProcess.pid()));
        command.addAll(variables(home.environment(), FOLDER_VARIABLES));
        if (Log.isDebug()) {
            command.add(ProcessLog.DEBUG + "=1");
        }
        return command;
    }

    private static String absolute(String property) {
        StringJoiner list = new StringJoiner(":");
        for (Path path : JvmAccess.paths(System.getProperty(property))) {
            list.add(path.toAbsolutePath().toString());
        }
        return list.toString();
    }

    private static List<String> variables(Map<String, String> environment, List<String> names) {
        List<String> found = new ArrayList<>();
        for (String name : names) {
            if (environment.get(name) instanceof String value) {
                found.add(name + "=" + value);
            }
        }
        return found;
    }
}
