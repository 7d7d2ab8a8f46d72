package io.queztl.e2e.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.deploy.TestPodman;
import io.queztl.testkit.oracle.DockerSchema;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeSet;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Runs seeds on a Queztl and on a podman of its own. */
final class Comparison implements AutoCloseable {
    private static final int ROUNDS = 100;

    private final Names names =
            new Names("localhost/oracle%d-".formatted(ProcessHandle.current().pid()));
    private final Differences known = new Differences();
    private final SchemaCheck schema = new SchemaCheck(DockerSchema.load());
    private final TestPodman testPodman = new TestPodman();
    private final ExecutorService clients = Executors.newVirtualThreadPerTaskExecutor();
    private final Path runtimeFolder;
    private final Path folder;
    private final Engine queztl;
    private final Engine podman;
    private @Nullable StandbyKiller killer;

    /**
     * The result of one seed.
     *
     * @param steps each with what it has sent, and the differences that it has seen
     */
    record Result(List<String> steps, Set<String> unlisted) {}

    /**
     * Starts podman.
     *
     * @param runtimeFolder of a running daemon without containers
     * @param folder for the files that containers bind
     */
    Comparison(Path runtimeFolder, Path folder) throws Exception {
        this.runtimeFolder = runtimeFolder;
        this.folder = folder;
        queztl = new Engine(runtimeFolder.resolve("queztl/docker-engine"), bound("queztl"), schema);
        podman = new Engine(testPodman.socket(), bound("podman"), null);
        byte[] image = BaseImage.archive(names.base());
        for (Engine engine : List.of(queztl, podman)) {
            Reply reply = engine.ask("POST /images/load", "", image);
            assertThat(reply.text()).contains("Loaded image");
        }
    }

    private Path bound(String engine) throws IOException {
        Path bound = Files.createDirectory(folder.resolve("bound-" + engine));
        return Files.setPosixFilePermissions(bound, PosixFilePermissions.fromString("rwxrwxrwx"));
    }

    Result run(long seed) throws Exception {
        // Neighbouring seeds would begin alike.
        Random random = new Random(new SplittableRandom(seed).nextLong());
        Generator generator = new Generator(random, names);
        Result result = new Result(new ArrayList<>(), new TreeSet<>());
        killer = seed % 3 == 0 ? new StandbyKiller(runtimeFolder, new Random(seed)) : null;
        boolean agree = false;
        for (int i = 0; i < ROUNDS; i++) {
            if (!agree) {
                reset(random, result);
            }
            Map<String, String> states = new HashMap<>();
            for (String name : Names.CONTAINERS) {
                states.put(name, queztl.state(name));
            }
            agree = perform(generator.round(name -> states.getOrDefault(name, "")), states, result);
        }
        return result;
    }

    /** Sends each request to a container in one state; seeds reach some of these pairs seldom. */
    Result runEveryStep(String state, long seed) throws Exception {
        Random random = new Random(seed);
        Generator generator = new Generator(random, names);
        Result result = new Result(new ArrayList<>(), new TreeSet<>());
        String name = Names.CONTAINERS.getFirst();
        Deque<Step> steps = new ArrayDeque<>();
        Set<String> kinds = new HashSet<>();
        for (int i = 0; i < ROUNDS; i++) {
            Stream.concat(generator.anywhere(name).stream(), generator.control(name).stream())
                    .map(Supplier::get)
                    .filter(step -> kinds.add(step.kind()))
                    .forEach(steps::add);
        }
        reset(random, result);
        for (int i = 0; i < 10 * ROUNDS && !steps.isEmpty(); i++) {
            String now = queztl.state(name);
            Step step = now.equals(state) ? steps.remove() : generator.toward(state, name, now);
            if (!perform(List.of(step), Map.of(name, now), result)) {
                reset(random, result);
            }
        }
        assertThat(steps).as("the steps that have found no %s container", state).isEmpty();
        return result;
    }

    private void reset(Random random, Result result) throws Exception {
        clear();
        for (String network : Names.NETWORKS) {
            perform(
                    List.of(new ObjectSteps(random, names).createNetwork(network)),
                    Map.of(),
                    result);
        }
    }

    /** Returns false if the engines no longer have the same objects. */
    private boolean perform(List<Step> steps, Map<String, String> states, Result result)
            throws Exception {
        List<Future<Observation>> own = steps.stream().map(step -> begin(step, queztl)).toList();
        List<Future<Observation>> other = steps.stream().map(step -> begin(step, podman)).toList();
        if (killer != null && killer.maybeKill()) {
            result.steps.add("during the next round, the standby runner is killed");
        }

        boolean agree = true;
        for (int i = 0; i < steps.size(); i++) {
            Step step = steps.get(i);
            String title =
                    step.kind()
                            + (states.get(step.subject()) instanceof String state
                                    ? " on " + state
                                    : "");
            result.steps.add(
                    "%s%s: %s %s"
                            .formatted(i == 0 ? "" : "& ", title, step.subject(), step.detail()));
            Observation seen = own.get(i).get();

            Observation expected = other.get(i).get();
            for (String difference : seen.differencesFrom(expected)) {
                note(title + ": " + difference, seen.message() + " " + expected.message(), result);
            }
            agree &=
                    !expected.isIgnored()
                            && seen.succeeded() == expected.succeeded()
                            && seen.get("state").equals(expected.get("state"));
        }
        schema.takeErrors().forEach(error -> note("schema: " + error, "", result));
        return agree;
    }

    private void note(String difference, String messages, Result result) {
        boolean listed = known.isListed(difference);
        result.steps.add(
                "    %s %s %s".formatted(listed ? "(listed)" : "DIFFERS", difference, messages));
        if (!listed) {
            result.unlisted.add(difference);
        }
    }

    private Future<Observation> begin(Step step, Engine engine) {
        return clients.submit(() -> {
            Observation seen = new Observation();
            try {
                step.action().perform(engine, seen);
            } catch (IOException | RuntimeException e) {
                // With the engine in it, this never agrees.
                seen.put(Observation.STATUS, engine.bound().getFileName() + " " + e);
            }
            if (Names.CONTAINERS.contains(step.subject())) {
                seen.put("state", engine.state(step.subject()));
                if (engine.isOracle() && seen.get("state").equals(Engine.DAMAGED)) {
                    seen.ignoreAll();
                }
            }
            return seen;
        });
    }

    /** Deletes all but the first image. */
    private void clear() throws IOException {
        for (Engine engine : List.of(queztl, podman)) {
            // Podman cannot list any container once it has lost the network of one.
            for (String id :
                    Stream.concat(Names.CONTAINERS.stream(), Stream.of(LifeSteps.RENAMED))
                            .toList()) {
                engine.ask("POST /containers/{id}/unpause", id);
                Reply reply = engine.ask("DELETE /containers/{id}?force=1&v=1", id);
                assertThat(reply.status()).as(reply.text()).isIn(204, 404);
            }
            for (String volume : engine.ask("GET /volumes", "").json().findValuesAsString("Name")) {
                engine.ask("DELETE /volumes/{name}", volume);
            }
            for (String network : Names.NETWORKS) {
                engine.ask("DELETE /networks/{id}", network);
            }
            for (String image : names.images()) {
                engine.ask("DELETE /images/{name}", image);
            }
        }
    }

    @Override
    public void close() throws IOException {
        clients.shutdownNow();
        try (testPodman) {
            clear();
            queztl.ask("DELETE /images/{name}", names.base());
        }
    }
}
