package io.queztl.e2e.docker;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.Tool;
import io.queztl.testkit.LongTest;
import io.queztl.testkit.Prerequisites;
import io.queztl.testkit.Soak;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * Builds generated Dockerfiles with the daemon and with buildah, and compares the images and their
 * layers. {@code QUEZTL_BUILD_SEEDS=7,1024} chooses other cases for the short test.
 */
class BuildOracleTest extends DockerFixture {
    /** One case in so many has RUN, which boots VMs. */
    private static final int RUN_EVERY = 65;

    private static final int WORKERS = 4;

    private static final String SMALL = "localhost/small:1";
    private static final String SHELL = "localhost/shell:1";
    private static final String SHELL_TEXT =
            "FROM scratch\nCOPY busybox /bin/sh\nCOPY users/ /etc/\nCMD sh\n";
    private static final String SMALL_TEXT =
            """
            FROM scratch
            COPY --chown=20:21 dir /app
            COPY users/ /etc/
            ENV E=inherited
            LABEL base=small
            WORKDIR /opt
            ENTRYPOINT ["inherited"]
            CMD ["inherited too"]
            """;

    private final Map<BuildahDifference, Integer> rules = new ConcurrentSkipListMap<>();
    private final AtomicInteger refused = new AtomicInteger();
    private final AtomicInteger verbatim = new AtomicInteger();

    @Test
    @LongTest
    void generatedDockerfiles_giveBuildahsImages() throws Exception {
        String chosen = System.getenv("QUEZTL_BUILD_SEEDS");
        compare(
                chosen == null
                        ? IntStream.rangeClosed(41, 70).toArray()
                        : Stream.of(chosen.split(",")).mapToInt(Integer::parseInt).toArray());
    }

    @Test
    @Soak
    void fiveHundredDockerfiles_giveBuildahsImages() throws Exception {
        compare(IntStream.rangeClosed(1001, 1540).toArray());
        assertThat(540 - refused.get()).as("images compared").isGreaterThanOrEqualTo(500);
        assertThat(rules).containsOnlyKeys(BuildahDifference.values());
    }

    @Test
    @LongTest
    void mountsAndUnusedStages_giveBuildahsImage() throws Exception {
        Prerequisites.require(Files.exists(Tool.find("buildah")), "buildah");
        base(SHELL, SHELL_TEXT);
        Path context = Files.createDirectory(folder.resolve("mounts"));
        GeneratedContext.write(context, new Random(0), false);
        String text =
                """
                FROM SHELL AS unused
                RUN exit 1
                FROM scratch AS data
                COPY --chown=3:4 dir /data
                FROM SHELL
                RUN --mount=type=bind,source=users,target=/in --mount=type=bind,from=data,source=/data,target=/data \\
                    --mount=type=cache,id=KEY,target=/cache --mount=type=tmpfs,target=/scratch \\
                    cp /in/passwd /cache/kept && cp -a /data /copy && echo gone >/scratch/file
                RUN --mount=type=cache,id=KEY,target=/other cp /other/kept /from-cache
                """
                        .replace("SHELL", SHELL)
                        .replace("KEY", folder.getFileName().toString());
        Path file = Files.writeString(context.resolve("Dockerfile"), text);
        assertThat(error(buildah(file, List.of(), context, folder.resolve("buildah.tar"))))
                .isEmpty();
        done("build", "-t", "mounts:1", context.toString());
        done("save", "-o", folder + "/queztl.tar", "mounts:1");
        SavedImage ours = new SavedImage(folder.resolve("queztl.tar"), 07777);
        assertThat(ours.facts).containsKeys("/from-cache", "/copy");
        assertThat(ours.differences(new SavedImage(folder.resolve("buildah.tar"), 07777)))
                .isEmpty();
    }

    private void compare(int[] seeds) throws Exception {
        Prerequisites.require(Files.exists(Tool.find("buildah")), "buildah");
        base(SMALL, SMALL_TEXT);
        base(SHELL, SHELL_TEXT);
        List<String> failures = new ArrayList<>();
        try (ExecutorService workers = Executors.newFixedThreadPool(WORKERS)) {
            Map<Integer, Future<String>> results = new TreeMap<>();
            IntStream.of(seeds)
                    .forEach(seed -> results.put(seed, workers.submit(() -> compare(seed))));
            for (Map.Entry<Integer, Future<String>> each : results.entrySet()) {
                String failure = each.getValue().get();
                if (!failure.isEmpty()) {
                    System.out.println(failure);
                    failures.add("seed " + each.getKey());
                }
            }
        }

        System.out.printf(
                "%d cases: %d differ, %d refused by both, %d with the same text for both; rules: %s%n",
                seeds.length, failures.size(), refused.get(), verbatim.get(), rules);
        assertThat(failures).isEmpty();
        assertThat(refused.get()).as("cases that both refuse").isLessThan(1 + seeds.length / 5);
    }

    /** Has buildah make a base image, and loads it into the daemon. */
    private void base(String name, String text) throws Exception {
        Path context = Files.createTempDirectory(folder, "base");
        GeneratedContext.write(context, new Random(0), false);
        Files.copy(Path.of("/bin/busybox"), context.resolve("busybox"));
        Files.writeString(context.resolve("Dockerfile"), text);
        Path archive = context.resolve("image.tar");
        assertThat(
                        error(
                                buildah(
                                        List.of(
                                                "build",
                                                "--format",
                                                "docker",
                                                "-t",
                                                name,
                                                context.toString()))))
                .isEmpty();
        assertThat(error(buildah(List.of("push", name, "docker-archive:" + archive + ":" + name))))
                .isEmpty();
        done("load", "-i", archive.toString());
    }

    /** What differs in one case; empty if nothing does. */
    private String compare(int seed) throws Exception {
        Random random = new Random(new SplittableRandom(seed).nextLong());
        Path work = Files.createDirectory(folder.resolve("case" + seed));
        Path context = Files.createDirectory(work.resolve("context"));
        String tag = "generated:" + seed;
        boolean setUserId = random.nextInt(10) == 0;
        GeneratedContext.write(context, random, setUserId);
        GeneratedDockerfile file =
                new GeneratedDockerfile(random, SMALL, seed % RUN_EVERY == 0 ? SHELL : "");
        // Cases share cached steps with each other, but not with earlier runs of other code.
        file.options.addAll(List.of("--build-arg", "RUN_ID=" + folder.getFileName()));
        if (setUserId) {
            file.differences.add(BuildahDifference.SET_USER_ID);
        }
        file.differences.forEach(rule -> rules.merge(rule, 1, Integer::sum));
        verbatim.addAndGet(file.differences.isEmpty() ? 1 : 0);
        Files.writeString(context.resolve("Dockerfile"), file.text());
        List<String> words = new ArrayList<>(List.of("build", "-q", "-t", tag));
        words.addAll(file.options);
        words.add(context.toString());
        Path theirImage = work.resolve("buildah.tar");
        Process buildah = buildah(file, context, theirImage);
        Queztl.Result ours = docker("", words.toArray(String[]::new));
        String theirError = error(buildah);
        List<String> differences;
        if (ours.status() != 0 && !theirError.isEmpty()) {
            refused.incrementAndGet();
            return "";
        } else if (ours.status() != 0 || !theirError.isEmpty()) {
            differences =
                    List.of(
                            "Queztl: "
                                    + (ours.status() == 0
                                            ? "built"
                                            : ours.err().strip().lines().toList().getLast()),
                            "buildah: " + theirError);
        } else {
            Path ourImage = work.resolve("queztl.tar");
            // The image must outlive the move of its tag.
            String id = ours.out().strip();
            done("tag", SMALL, tag);
            done("save", "-o", ourImage.toString(), id);
            int bits = setUserId ? 03777 : 07777;
            SavedImage saved = new SavedImage(ourImage, bits);
            differences = new ArrayList<>(saved.differences(new SavedImage(theirImage, bits)));
            differences.addAll(layerDifferences(saved, file, context, bits));
            docker("", "rmi", id);
        }
        docker("", "rmi", tag);
        return differences.isEmpty()
                ? ""
                : "=== seed %d %s%n%s---%n%s"
                        .formatted(seed, file.options, file.text(), String.join("\n", differences));
    }

    /** Starts a build into an archive. */
    private Process buildah(GeneratedDockerfile file, Path context, Path archive) throws Exception {
        Path text = Files.writeString(archive.resolveSibling("for-buildah"), file.textForBuildah());
        return buildah(text, file.options, context, archive);
    }

    /**
     * This takes a second build, since with {@code --layers} buildah loses the folders of WORKDIR.
     */
    private List<String> layerDifferences(
            SavedImage ours, GeneratedDockerfile file, Path context, int bits) throws Exception {
        List<String> options = new ArrayList<>(List.of("--layers", "--no-cache"));
        options.addAll(file.options);
        Path archive = context.resolveSibling("layers.tar");
        String error =
                error(buildah(context.resolveSibling("for-buildah"), options, context, archive));
        return error.isEmpty()
                ? ours.layerDifferences(new SavedImage(archive, bits))
                : List.of("buildah --layers: " + error);
    }

    private Process buildah(Path text, List<String> options, Path context, Path archive)
            throws Exception {
        List<String> words =
                new ArrayList<>(List.of("build", "-q", "--format", "docker", "--pull-never"));
        words.addAll(List.of("--isolation", "chroot", "--network", "host"));
        words.addAll(List.of("-f", text.toString(), "-t", "docker-archive:" + archive));
        words.addAll(options);
        words.add(context.toString());
        return buildah(words);
    }

    private Process buildah(List<String> arguments) throws Exception {
        List<String> words = new ArrayList<>(List.of(Tool.find("buildah").toString()));
        words.addAll(
                List.of(
                        "--storage-driver",
                        "vfs",
                        "--root",
                        folder + "/r",
                        "--runroot",
                        folder + "/s"));
        words.addAll(arguments);
        ProcessBuilder builder = new ProcessBuilder(words).redirectErrorStream(true);
        // buildah starts itself several times for each COPY; this makes those starts cheaper.
        builder.environment().putAll(Map.of("GOGC", "off", "GOMAXPROCS", "1"));
        return builder.start();
    }

    /** Waits for buildah, and returns its error; empty if there is none. */
    private String error(Process buildah) throws Exception {
        String printed =
                new String(buildah.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        return buildah.waitFor() == 0
                ? ""
                : "failed: " + printed.replaceAll(".*level=warning.*\n", "");
    }
}
