package io.queztl.bench;

import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.FileTrees;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.EnumMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CopyOnWriteArrayList;

/** {@code --jobs}: times whole jobs through the {@code docker} client, the engines in turn. */
final class JobBench {
    /** Lets an engine finish what it does after a job, so that the next one is not slowed. */
    private static final Duration PAUSE = Duration.ofSeconds(3);

    private final Options options;
    private final Path folder;
    private final List<JobEngine> engines = new CopyOnWriteArrayList<>();
    private final Map<JobImage, Path> trees = new EnumMap<>(JobImage.class);
    private final JobReport report = new JobReport();

    JobBench(Options options, Path folder) {
        this.options = options;
        this.folder = folder;
    }

    /** Measures the selected jobs. */
    JobReport run(CacheFolder cache) throws IOException, InterruptedException {
        List<Job> jobs =
                Job.ALL.stream().filter(job -> options.only().matcher(job.name()).find()).toList();
        if (jobs.isEmpty()) {
            throw new IOException("--only matches no job; '--jobs --list' lists them.");
        }
        if (!Tool.exists("docker")) {
            throw new IOException("--jobs needs the docker client; './dev deps' installs it.");
        }
        for (Job job : jobs) {
            trees.put(job.image(), job.image().tree(cache));
        }
        LargeTree.writeScripts(folder.resolve("scripts"));
        Runtime.getRuntime().addShutdownHook(new Thread(this::closeEngines));
        try {
            startEngines(cache);
            runWarm(jobs);
            boolean podman = engines.stream().anyMatch(each -> each.name().equals("podman"));
            closeEngines();
            List<Job> cold =
                    jobs.stream()
                            .filter(job ->
                                    job.isTypical() && options.cold().matcher(job.name()).find())
                            .toList();
            if (!cold.isEmpty()) {
                runCold(cold, podman);
            }
            return report;
        } finally {
            closeEngines();
        }
    }

    private synchronized void closeEngines() {
        engines.forEach(JobEngine::close);
        engines.clear();
    }

    private void startEngines(CacheFolder cache) throws IOException, InterruptedException {
        load(JobEngine.queztl(folder));
        if (options.against() instanceof Path checkout) {
            load(JobEngine.other(folder, checkout));
        }
        if (!Tool.exists("podman")) {
            System.out.println("There is no podman to compare with; './dev deps' installs it.");
            return;
        }
        loadPeer(JobEngine.podman(folder));
        if (options.gvisor()) {
            loadPeer(JobEngine.gvisor(folder, Peers.obtain(cache, Main::progress)));
        }
    }

    private void load(JobEngine engine) throws IOException, InterruptedException {
        engines.add(engine);
        Main.progress("importing the images into " + engine.name());
        engine.awaitSocket();
        for (JobImage image : trees.keySet()) {
            call(engine, "load; job_true", image, Files.createTempDirectory(folder, "import"));
        }
    }

    private void loadPeer(JobEngine peer) throws InterruptedException {
        try {
            load(peer);
        } catch (IOException e) {
            System.out.printf("%s does not run here: %s%n", peer.name(), e.getMessage());
            engines.remove(peer);
            peer.close();
        }
    }

    /** The first round warms the engines' caches. */
    private void runWarm(List<Job> jobs) throws IOException, InterruptedException {
        for (Job job : jobs) {
            Main.progress("running " + job.name());
            for (int round = 0; round <= options.repeats(); round++) {
                for (JobEngine engine : engines) {
                    measureWarm(job, engine, round > 0);
                }
            }
        }
    }

    private void measureWarm(Job job, JobEngine engine, boolean counts)
            throws IOException, InterruptedException {
        Path work = Files.createTempDirectory(folder, "job");
        try {
            prepare(job, engine, work);
            Thread.sleep(PAUSE);
            Call run = call(engine, job.function("job"), job.image(), work);
            System.err.printf(
                    Locale.ROOT,
                    "  %s: %.2f s%s%n",
                    engine.name(),
                    run.seconds,
                    counts ? "" : " (not counted)");
            if (counts) {
                report.add(job, engine.name(), run.seconds, run.output);
                report.addPhases(job, engine.name(), phases(work));
            }
        } catch (IOException e) {
            report.fail(job, engine.name(), String.valueOf(e.getMessage()));
        }
        engine.removeContainers();
        FileTrees.deleteQuietly(work);
    }

    private void runCold(List<Job> jobs, boolean podman) throws IOException, InterruptedException {
        Main.progress("building the package");
        Path launcher =
                Path.of(
                        Tool.run(List.of("scripts/package.sh", "--folder"))
                                .lines()
                                .toList()
                                .getLast(),
                        "queztl");
        Tool.run(List.of("scripts/train-aot.sh", String.valueOf(launcher.getParent())));
        for (Job job : jobs) {
            Main.progress("running " + job.name() + " on new installations");
            for (int round = 0; round < options.repeats(); round++) {
                Path home = Files.createDirectory(folder.resolve("c"));
                measureCold(job, JobEngine.installed(home, launcher), home);
                if (podman) {
                    measureCold(job, JobEngine.podman(home), home);
                }
                FileTrees.deleteQuietly(home);
            }
        }
    }

    /** Takes an engine that has just been started, and closes it. */
    private void measureCold(Job job, JobEngine engine, Path home) throws InterruptedException {
        long begun = System.nanoTime();
        engines.add(engine);
        try {
            engine.awaitSocket();
            double start = (System.nanoTime() - begun) / 1e9;
            Path work = Files.createTempDirectory(home, "job");
            double load = call(engine, "load", job.image(), work).seconds;
            prepare(job, engine, work);
            Call run = call(engine, job.function("job"), job.image(), work);
            System.err.printf(
                    Locale.ROOT,
                    "  %s: start %.2f s, load %.2f s, job %.2f s%n",
                    engine.name(),
                    start,
                    load,
                    run.seconds);
            report.addCold(job, engine.name(), start + run.seconds, load, run.output);
            report.addColdPhases(job, engine.name(), phases(work));
        } catch (IOException e) {
            report.fail(job, engine.name(), "on a new installation: " + e.getMessage());
        }
        closeEngines();
        Thread.sleep(PAUSE);
    }

    private void prepare(Job job, JobEngine engine, Path work)
            throws IOException, InterruptedException {
        call(
                engine,
                "! declare -F %1$s || %1$s".formatted(job.function("prepare")),
                job.image(),
                work);
    }

    /** Returns the seconds of a job's parts, which the script's {@code phase} has written. */
    private static Map<String, Double> phases(Path work) throws IOException {
        Map<String, Double> phases = new LinkedHashMap<>();
        Path file = work.resolve("phases");
        for (String line : Files.exists(file) ? Files.readAllLines(file) : List.<String>of()) {
            String[] words = line.split(" ", 2);
            phases.put(words[0], Long.parseLong(words[1]) / 1e6);
        }
        return phases;
    }

    private record Call(double seconds, String output) {}

    /** Runs a script that has the functions of {@code large/jobs}. */
    private Call call(JobEngine engine, String script, JobImage image, Path work)
            throws IOException, InterruptedException {
        Map<String, String> variables =
                Map.of(
                        "IMAGE", image.reference(),
                        "TREE", Objects.requireNonNull(trees.get(image)).toString(),
                        "SCRIPTS", folder.resolve("scripts").toString());
        long begun = System.nanoTime();
        String output = engine.run(". \"$SCRIPTS/jobs\"; " + script, work, variables);
        return new Call((System.nanoTime() - begun) / 1e9, output);
    }
}
