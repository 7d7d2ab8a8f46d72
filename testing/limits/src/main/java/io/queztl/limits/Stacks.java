package io.queztl.limits;

import static io.queztl.limits.TestProcesses.file;
import static io.queztl.limits.TestProcesses.read;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Describes where the threads of a process are. */
public final class Stacks {
    /** A JVM that is stopped or hangs at a safepoint does not answer. */
    private static final int JCMD_SECONDS = 15;

    private Stacks() {}

    static String ofThisJvm() {
        StringBuilder text = new StringBuilder("--- the JVM of the tests\n");
        Thread.getAllStackTraces()
                .forEach((thread, frames) -> {
                    text.append("\"%s\" %s\n".formatted(thread.getName(), thread.getState()));
                    for (StackTraceElement frame : frames) {
                        text.append("\tat ").append(frame).append('\n');
                    }
                });
        return text.toString();
    }

    /** The kernel's view of each thread, and the stacks of a JVM. */
    public static String of(ProcessHandle process) {
        String command = TestProcesses.commandLine(process);
        String text = "--- process %d: %s\n".formatted(process.pid(), command);
        try {
            text += threads(process);
            boolean java = process.info().command().orElse("").endsWith("/java");
            return java ? text + javaStacks(process) : text;
        } catch (IOException | UncheckedIOException e) {
            return text + "cannot read its stacks: " + e + "\n";
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return text;
        }
    }

    private static String threads(ProcessHandle process) throws IOException {
        try (Stream<Path> tasks = Files.list(file(process, "task"))) {
            return tasks.map(Stacks::thread).collect(Collectors.joining());
        }
    }

    private static String thread(Path task) {
        String status =
                read(task.resolve("status"))
                        .lines()
                        .filter(line -> line.matches("(Name|State|SigPnd|SigBlk):.*"))
                        .map(line -> line.replace('\t', ' '))
                        .collect(Collectors.joining(", "));
        return "thread %s: %s, waits in %s\n"
                .formatted(task.getFileName(), status, read(task.resolve("wchan")));
    }

    private static String javaStacks(ProcessHandle process)
            throws IOException, InterruptedException {
        Path jcmd = Path.of(System.getProperty("java.home"), "bin", "jcmd");
        Path output = Files.createTempFile("stacks", ".txt");
        try {
            Process tool =
                    new ProcessBuilder(
                                    jcmd.toString(), Long.toString(process.pid()), "Thread.print")
                            .redirectErrorStream(true)
                            .redirectOutput(output.toFile())
                            .start();
            if (!tool.waitFor(JCMD_SECONDS, TimeUnit.SECONDS)) {
                tool.destroyForcibly();
                return "jcmd got no answer in %d s\n".formatted(JCMD_SECONDS);
            }
            return read(output);
        } finally {
            Files.delete(output);
        }
    }
}
