package io.queztl.bench;

import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.FileTrees;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;

/** {@code --jobs}: times whole jobs through the {@code docker} client, the engines in turn. */
final class JobBench {
    private static final String IMAGE = "localhost/queztl-jobs:1";

    /** Lets an engine finish what it does after a job, so that the next one is not slowed. */
    private static final Duration PAUSE = Duration.ofSeconds(3);

    /** The folder's own {@code /tmp} is not writable for all, and its disk is not needed. */
    private static final String IMPORT =
            """
            mkdir -m 1777 tmp
            tar -c --owner=0 --group=0 --anchored --exclude=./disk.img --exclude=./tmp \
                -C "$TREE" . -C "$PWD" tmp | docker import - "$IMAGE"
            docker run --rm --network none "$IMAGE" true
            """;

    private final Options options;
    private final Path folder;
    private final List<JobEngine> engines = new CopyOnWriteArrayList<>();
    private Map<String, String> variables = Map.of();

    JobBench(Options options, Path folder) {
        this.options = options;
        this.folder = folder;
    }

    /** Runs the selected jobs once to warm the engines' caches, and then measures them. */
    JobReport run(CacheFolder cache) throws IOException, InterruptedException {
        List<Job> jobs =
                Job.ALL.stream().filter(job -> options.only().matcher(job.name()).find()).toList();
        if (jobs.isEmpty()) {
            throw new IOException("--only matches no job; '--jobs --list' lists them.");
        }
        if (!Tool.exists("docker")) {
            throw new IOException("--jobs needs the docker client; './dev deps' installs it.");
        }
        variables =
                Map.of(
                        "IMAGE", IMAGE,
                        "TREE", LargeTree.obtain(cache, Main::progress).root().toString(),
                        "SCRIPTS", LargeTree.writeScripts(folder.resolve("scripts")).toString());
        Runtime.getRuntime().addShutdownHook(new Thread(this::closeEngines));
        try {
            startEngines(cache);
            JobReport report = new JobReport();
            for (Job job : jobs) {
                Main.progress("running " + job.name());
                for (int round = 0; round <= options.repeats(); round++) {
                    for (JobEngine engine : engines) {
                        measure(job, engine, round > 0, report);
                    }
                }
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
        Main.progress("importing the image into " + engine.name());
        engine.awaitSocket();
        engine.run(IMPORT, Files.createTempDirectory(folder, "import"), variables);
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

    private void measure(Job job, JobEngine engine, boolean counts, JobReport report)
            throws IOException, InterruptedException {
        Path work = Files.createTempDirectory(folder, "job");
        String source = ". \"$SCRIPTS/jobs\"; ";
        try {
            String prepare = "! declare -F %1$s || %1$s".formatted(job.function("prepare"));
            engine.run(source + prepare, work, variables);
            Thread.sleep(PAUSE);
            long begun = System.nanoTime();
            String output = engine.run(source + job.function("job"), work, variables);
            double seconds = (System.nanoTime() - begun) / 1e9;
            System.err.printf(
                    Locale.ROOT,
                    "  %s: %.2f s%s%n",
                    engine.name(),
                    seconds,
                    counts ? "" : " (not counted)");
            if (counts) {
                report.add(job, engine.name(), seconds, output);
            }
        } catch (IOException e) {
            report.fail(job, engine.name(), String.valueOf(e.getMessage()));
        }
        engine.removeContainers();
        FileTrees.deleteQuietly(work);
    }
}
