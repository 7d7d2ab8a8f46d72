package io.queztl.limits;

import java.io.IOException;
import java.io.PrintWriter;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.LocalTime;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/** The folders and notes of one test or class, for {@link Evidence}. */
final class Trail {
    /** The checkout's {@code target}, which the build names. */
    static final Path RESULTS = Path.of(System.getProperty("queztl.test.results", "target"));

    /** A soak keeps its first notes, which have the seed, and its last ones. */
    private static final int KEPT_NOTES = 500;

    private static final int NOTE_CHARS = 64 << 10;
    private static final int TOOL_SECONDS = 300;

    private final Set<Path> folders = new LinkedHashSet<>();
    private final List<Path> owned = new ArrayList<>();
    private final List<String> firstNotes = new ArrayList<>();
    private final Deque<String> lastNotes = new ArrayDeque<>();
    private boolean saved;

    synchronized void include(Path folder) {
        folders.add(folder);
    }

    synchronized void own(Path folder) {
        folders.add(folder);
        owned.add(folder);
    }

    synchronized void note(String text) {
        int omitted = text.length() - NOTE_CHARS;
        int half = NOTE_CHARS / 2;
        String kept =
                omitted <= 0
                        ? text
                        : "%s\n[%d characters omitted]\n%s"
                                .formatted(
                                        text.substring(0, half),
                                        omitted,
                                        text.substring(half + omitted));
        (firstNotes.size() < KEPT_NOTES ? firstNotes : lastNotes).add(LocalTime.now() + " " + kept);
        if (lastNotes.size() > KEPT_NOTES) {
            lastNotes.removeFirst();
        }
    }

    /** Returns whether this is the first call. */
    synchronized boolean markSaved() {
        boolean first = !saved;
        saved = true;
        return first;
    }

    synchronized void deleteFolders() {
        for (Path folder : owned) {
            String problem = run("rm", "-rf", "--one-file-system", folder.toString());
            if (!problem.isEmpty()) {
                System.err.println("cannot delete the test's folder: " + problem);
            }
        }
        owned.clear();
    }

    /** Writes {@code failure.txt} and copies of the trails' folders; returns where. */
    static Path save(String name, String title, Throwable failure, List<Trail> trails) {
        try {
            Path all = Files.createDirectories(RESULTS.resolve("evidence"));
            Path target = Files.createTempDirectory(all, name + "-");
            try (PrintWriter out =
                    new PrintWriter(target + "/failure.txt", StandardCharsets.UTF_8)) {
                out.println(title);
                failure.printStackTrace(out);
                out.println("\nProcesses:");
                for (ProcessHandle each : TestProcesses.startedSince(0)) {
                    out.println(each.pid() + " " + TestProcesses.commandLine(each));
                }
                out.println("\nNotes:");
                trails.forEach(trail -> trail.writeTo(out, target));
            }
            return target;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private synchronized void writeTo(PrintWriter out, Path target) {
        firstNotes.forEach(out::println);
        lastNotes.forEach(out::println);
        for (Path folder : folders) {
            // Unlike Files.copy, cp keeps holes, sockets and hard links.
            out.print(run("cp", "-ax", folder.toString(), target.toString()));
        }
    }

    /** Returns what a tool prints. A folder may contain a mount that hangs. */
    private static String run(String... command) {
        List<String> line = new ArrayList<>(List.of("timeout", "-v", "-sKILL", "" + TOOL_SECONDS));
        line.addAll(List.of(command));
        try {
            Process process = new ProcessBuilder(line).redirectErrorStream(true).start();
            byte[] printed = process.getInputStream().readAllBytes();
            process.waitFor(TOOL_SECONDS, TimeUnit.SECONDS);
            return new String(printed, StandardCharsets.UTF_8);
        } catch (IOException e) {
            return e + "\n";
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return "";
        }
    }
}
