package io.queztl.e2e.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.daemon.DaemonFixture;
import io.queztl.e2e.daemon.OwnDaemon;
import io.queztl.e2e.support.Launcher;
import io.queztl.e2e.support.WhenChanged;
import io.queztl.testkit.LongTest;
import io.queztl.testkit.Soak;
import io.queztl.testkit.random.Seeds;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Compares Docker's API with podman's at random; docs/inside/engine-oracle.md has the method. */
class PodmanOracleTest extends DaemonFixture {

    private static Comparison.Result run(Comparison comparison, long seed) throws Exception {
        Instant begun = Instant.now();
        Comparison.Result result = comparison.run(seed);
        System.out.printf(
                "seed %d: %d s, %d unlisted differences%n",
                seed, Duration.between(begun, Instant.now()).toSeconds(), result.unlisted().size());
        Files.write(
                Files.createDirectories(Path.of("target", "engine-oracle")).resolve(seed + ".txt"),
                result.steps());
        return result;
    }

    private static void requireAgreement(Comparison.Result result, long seed) {
        assertThat(result.unlisted())
                .as("seed %d, whose steps are:%n%s%n", seed, String.join("\n", result.steps()))
                .isEmpty();
    }

    @Test
    @Timeout(value = 20, unit = TimeUnit.MINUTES)
    @WhenChanged({"docker.*", "guests.oci"})
    void fixedSeeds_differOnlyAsListed() throws Exception {
        try (Comparison comparison = new Comparison(own.folder(), folder)) {
            for (long seed : List.of(1L, 2L)) {
                requireAgreement(run(comparison, seed), seed);
            }
        }
    }

    @ParameterizedTest
    @LongTest
    @ValueSource(strings = {"absent", "created", "paused", "exited", "running"})
    void everyStepInOneState_differsOnlyAsListed(String state) throws Exception {
        long seed = Seeds.seed("PodmanOracleTest");
        try (Comparison comparison = new Comparison(own.folder(), folder)) {
            requireAgreement(comparison.runEveryStep(state, seed), seed);
        }
    }

    /** It goes on after a difference, and reports all of them at its end. */
    @Test
    @Soak
    @OwnDaemon
    @Timeout(value = 24, unit = TimeUnit.HOURS)
    void newSeeds_differOnlyAsListed() throws Exception {
        long seed = Seeds.seed("PodmanOracleTest");
        Instant end =
                Instant.now()
                        .plus(
                                Duration.ofMinutes(
                                        Long.getLong(
                                                "queztl.engine.minutes",
                                                Long.getLong("queztl.seed") == null ? 120 : 0)));
        Map<String, Long> unlisted = new TreeMap<>();
        try (Comparison comparison = new Comparison(own.folder(), folder)) {
            do {
                for (String difference : run(comparison, seed).unlisted()) {
                    unlisted.putIfAbsent(difference, seed);
                }
                seed++;
            } while (Instant.now().isBefore(end));
        }
        assertThat(unlisted)
                .as("each with a seed, whose steps are in target/engine-oracle")
                .isEmpty();
    }

    /** With {@code -Dqueztl.update}, it rewrites the list. */
    @Test
    void manual_listsTheDifferences() throws Exception {
        Path page = Launcher.ROOT.resolve("docs/reference/docker-differences.md");
        String text = Files.readString(page);
        String generated =
                text.replaceFirst(
                        "(?s)(?<=## Differences from Docker\n\n)- .*?\n(?=\n)",
                        Matcher.quoteReplacement(new Differences().manual()));
        if (Boolean.getBoolean("queztl.update")) {
            Files.writeString(page, generated);
        }
        assertThat(page).content().contains(new Differences().manual()).isEqualTo(generated);
    }
}
