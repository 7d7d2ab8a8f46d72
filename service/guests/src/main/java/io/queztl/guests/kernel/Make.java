package io.queztl.guests.kernel;

import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.base.process.ProcessGuard;
import java.io.BufferedReader;
import java.io.BufferedWriter;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Runs the kernel's make reproducibly: the same source and configuration give the same bytes for
 * any user, place and time (Linux documentation, kbuild/reproducible-builds.rst).
 */
final class Make {
    private static final Pattern STEP = Pattern.compile("^  [A-Z]+ +([\\w-]+)/\\S+$");

    /** Environment variables that would change the build. */
    private static final List<String> IGNORED_VARIABLES =
            List.of("MAKEFLAGS", "MFLAGS", "MAKELEVEL", "CFLAGS", "KCFLAGS", "KAFLAGS", "LDFLAGS");

    private final KernelSource source;
    private final Map<String, String> environment;
    private final int jobs;
    private final Consumer<String> progress;
    private final Path log;

    /** Source folders that have been reported as progress. */
    private final Set<String> reported = new HashSet<>();

    /**
     * @param jobs how many programs run in parallel
     * @param progress receives a line for each slow step
     */
    Make(KernelSource source, Home home, int jobs, Consumer<String> progress) {
        this.source = source;
        this.jobs = jobs;
        this.progress = progress;
        log = source.objects().resolve("queztl.log");
        this.environment = new TreeMap<>(home.environment());
        IGNORED_VARIABLES.forEach(this.environment::remove);
        this.environment.putAll(
                Map.of(
                        "LC_ALL", "C",
                        "TZ", "UTC",
                        "ARCH", "x86",
                        "KBUILD_BUILD_TIMESTAMP", "Thu Jan  1 00:00:00 UTC 1970",
                        "KBUILD_BUILD_VERSION", "1",
                        "KBUILD_BUILD_USER", "queztl",
                        "KBUILD_BUILD_HOST", "queztl"));
    }

    /**
     * Runs make.
     *
     * @param arguments targets and variables
     * @return the first lines of its output
     * @throws CommandException if it fails
     */
    List<String> run(String... arguments) throws IOException {
        Files.createDirectories(source.objects());
        List<String> line = new ArrayList<>();
        line.addAll(List.of("make", "-j" + jobs, "O=" + source.objects()));
        line.addAll(List.of(arguments));
        ProcessBuilder builder = BuildTools.process(line, new Home(environment));
        builder.directory(source.top().toFile());
        BuildErrors errors = new BuildErrors();
        List<String> printed = new ArrayList<>();
        Process process = builder.start();
        try (ProcessGuard guard = new ProcessGuard(process, "make", source.objects());
                BufferedReader lines =
                        new BufferedReader(
                                new InputStreamReader(
                                        process.getInputStream(), StandardCharsets.ISO_8859_1));
                Log messages = new Log(log)) {
            String each;
            while ((each = lines.readLine()) != null) {
                messages.add(each);
                errors.accept(each);
                reportProgress(each);
                if (printed.size() < 1000) {
                    printed.add(each);
                }
            }
            int status = process.waitFor();
            if (guard.full()) {
                errors.full();
            }
            if (status != 0) {
                throw errors.exception(source.objects(), log);
            }
            return printed;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("interrupted", e);
        }
    }

    /**
     * Returns a make variable that makes the paths in debug information independent of the source's
     * location. All other output is already.
     */
    String prefixes() {
        return "KCFLAGS=-ffile-prefix-map=%s=/linux/build -ffile-prefix-map=%s=/linux"
                .formatted(source.objects(), source.top());
    }

    /** Reports each top-level source folder once. */
    private void reportProgress(String line) {
        Matcher m = STEP.matcher(line);
        if (m.matches() && reported.add(m.group(1))) {
            progress.accept("compiling " + m.group(1));
        }
    }

    /** Writes the output to a file, and ignores write errors. */
    private static final class Log implements AutoCloseable {
        private BufferedWriter out;

        Log(Path file) throws IOException {
            out = Files.newBufferedWriter(file, StandardCharsets.ISO_8859_1);
        }

        void add(String line) {
            try {
                out.write(line);
                out.newLine();
                out.flush(); // for users who follow the file
            } catch (IOException e) {
                // The compiler hits the same full disk, and reports it.
            }
        }

        @Override
        public void close() {
            try {
                out.close();
            } catch (IOException e) {
                // As above.
            }
        }
    }
}
