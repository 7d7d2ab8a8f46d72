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
 * The kernel's own make, so called that the same source and configuration always give the same
 * bytes, whoever builds them, where and when (Linux documentation, kbuild/reproducible-builds.rst).
 */
final class Make {
    private static final Pattern STEP = Pattern.compile("^  [A-Z]+ +([\\w-]+)/\\S+$");

    /** Which would change what is built. */
    private static final List<String> FOREIGN =
            List.of("MAKEFLAGS", "MFLAGS", "MAKELEVEL", "CFLAGS", "KCFLAGS", "KAFLAGS", "LDFLAGS");

    private final KernelSource source;
    private final Map<String, String> environment;
    private final int jobs;
    private final Consumer<String> progress;
    private final Path log;

    /** Folders of the source that have been named. */
    private final Set<String> told = new HashSet<>();

    /**
     * @param jobs how many programs run at the same time
     * @param progress told what takes long, a line each
     */
    Make(KernelSource source, Home home, int jobs, Consumer<String> progress) {
        this.source = source;
        this.jobs = jobs;
        this.progress = progress;
        log = source.objects().resolve("queztl.log");
        this.environment = new TreeMap<>(home.environment());
        FOREIGN.forEach(this.environment::remove);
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
     * Makes some targets.
     *
     * @param words targets and variables
     * @return what it has printed, up to a limit
     * @throws CommandException if it fails
     */
    List<String> run(String... words) throws IOException {
        Files.createDirectories(source.objects());
        List<String> line = new ArrayList<>();
        line.addAll(List.of("make", "-j" + jobs, "O=" + source.objects()));
        line.addAll(List.of(words));
        ProcessBuilder builder = BuildTools.process(line, new Home(environment));
        builder.directory(source.top().toFile());
        BuildTrouble trouble = new BuildTrouble();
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
                trouble.accept(each);
                tell(each);
                if (printed.size() < 1000) {
                    printed.add(each);
                }
            }
            int status = process.waitFor();
            if (guard.full()) {
                trouble.full();
            }
            if (status != 0) {
                throw trouble.exception(source.objects(), log);
            }
            return printed;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("interrupted", e);
        }
    }

    /**
     * A variable of make with which debug information names files as if the source always were in
     * the same place. Everything else does so anyway.
     */
    String prefixes() {
        return "KCFLAGS=-ffile-prefix-map=%s=/linux/build -ffile-prefix-map=%s=/linux"
                .formatted(source.objects(), source.top());
    }

    /** Says in which folder of the source it is, once. */
    private void tell(String line) {
        Matcher m = STEP.matcher(line);
        if (m.matches() && told.add(m.group(1))) {
            progress.accept("compiling " + m.group(1));
        }
    }

    /** All messages, in a file; it is no matter if there is no room for them. */
    private static final class Log implements AutoCloseable {
        private BufferedWriter out;

        Log(Path file) throws IOException {
            out = Files.newBufferedWriter(file, StandardCharsets.ISO_8859_1);
        }

        void add(String line) {
            try {
                out.write(line);
                out.newLine();
                out.flush(); // for whoever follows it
            } catch (IOException e) {
                // The compiler has no room either, and says so.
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
