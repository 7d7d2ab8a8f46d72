package io.queztl.base.process;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.runner.ExitStatus;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** How another process of Queztl is started: as this one was. */
public final class QueztlProgram {
    private static final String MAIN = "io.queztl.cli.Main";
    private static final String MODULE = "io.queztl.server/" + MAIN;

    /** As the script {@code queztl} starts the daemon, which is on no other command's path. */
    private static final String DAEMON_MODULE = "--add-modules=io.queztl.daemon";

    /** What begins a line for the user. */
    private static final String SAID = "queztl: ";

    private QueztlProgram() {}

    /**
     * The command of this process with its arguments, but for what records it for a faster start;
     * empty on hosts that do not tell.
     */
    public static List<String> withArguments() {
        List<String> command = new ArrayList<>(ProcessText.commandLine());
        command.removeIf(word ->
                word.startsWith("-XX:AOTMode=")
                        || word.startsWith("-XX:AOTConfiguration=")
                        || word.startsWith("-Dqueztl.training=")
                        || word.equals(DAEMON_MODULE)
                        || word.startsWith("-Dqueztl.background=")
                        || word.startsWith("-Dqueztl.vm="));
        command.replaceAll(QueztlProgram::withoutDaemon);
        if (!command.isEmpty()) {
            command.set(0, ProcessHandle.current().info().command().orElse(command.getFirst()));
        }
        AotCache.addTo(command);
        return command;
    }

    /** A module path as commands have it that are not the daemon. */
    public static String withoutDaemon(String path) {
        return path.replaceFirst(":[^:]*/dist/daemon$", "");
    }

    /** The same up to where the arguments begin, for others. */
    public static List<String> command() {
        List<String> words = withArguments();
        for (int i = 0; i < words.size(); i++) {
            if (words.get(i).equals(MODULE) || words.get(i).equals(MAIN)) {
                return new ArrayList<>(words.subList(0, i + 1));
            }
        }
        return library();
    }

    /** The daemon, which leaves by itself when there is nothing to do. */
    public static List<String> daemon() {
        List<String> command = command();
        int path = command.indexOf("--module-path");
        if (path >= 0) {
            String jars = command.get(path + 1);
            command.set(path + 1, jars + ":" + jars + "/daemon");
            command.add(path + 2, DAEMON_MODULE);
        }
        command.addAll(List.of("daemon", "--idle"));
        return command;
    }

    /**
     * Has another process do a command.
     *
     * @param command that of a whole process
     * @return the line that it prints, or several
     * @throws CommandException if it ends with another status than 0, with what it has said last
     */
    public static String run(List<String> command) throws IOException, InterruptedException {
        Path errors = Files.createTempFile("queztl", ".err");
        try {
            Process process =
                    new ProcessBuilder(command)
                            .redirectInput(Path.of("/dev/null").toFile())
                            .redirectError(errors.toFile())
                            .start();
            String out;
            try (InputStream in = process.getInputStream()) {
                out = new String(in.readAllBytes(), StandardCharsets.UTF_8).strip();
            }
            int status = process.waitFor();
            if (status == ExitStatus.OK) {
                return out;
            }
            throw new CommandException(ErrorCode.ofExitStatus(status), why(errors));
        } finally {
            Files.deleteIfExists(errors);
        }
    }

    private static String why(Path errors) throws IOException {
        String last = "another Queztl has failed, and does not say why.";
        String said = new String(Files.readAllBytes(errors), StandardCharsets.UTF_8);
        for (String line : said.lines().toList()) {
            last = line.startsWith(SAID) ? line.substring(SAID.length()) : last;
        }
        return last;
    }

    /** For a program that has Queztl on its class path, or on its module path. */
    private static List<String> library() {
        String path =
                Stream.of(
                                System.getProperty("java.class.path"),
                                System.getProperty("jdk.module.path"))
                        .filter(each -> each != null && !each.isEmpty())
                        .collect(Collectors.joining(File.pathSeparator));
        return new ArrayList<>(
                List.of(
                        System.getProperty("java.home") + "/bin/java",
                        "-XX:+UseSerialGC",
                        "-Xms80m",
                        "-Xmn64m",
                        "--sun-misc-unsafe-memory-access=allow",
                        "--enable-native-access=ALL-UNNAMED",
                        "-cp",
                        path,
                        MAIN));
    }
}
