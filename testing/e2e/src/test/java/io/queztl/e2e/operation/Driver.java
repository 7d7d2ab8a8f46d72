package io.queztl.e2e.operation;

import io.queztl.api.access.Role;
import io.queztl.e2e.support.Launcher;
import io.queztl.limits.Evidence;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.EnumMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.IntFunction;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Runs a {@link Scenario} on a new {@link Site}, and compares it with the model after each round.
 */
final class Driver {
    private static final Duration TICK = Duration.ofMillis(500);

    private final Site site;
    private final Model model = new Model();
    private final Observer observer;
    private final ReentrantLock lock = new ReentrantLock();
    private final Map<Role, String> tokens = new EnumMap<>(Role.class);
    private final SequencedMap<Action, String> performed = new LinkedHashMap<>();
    private final Map<Rule, Outcome.Finding> findings = new LinkedHashMap<>();

    private Driver(Site site, Duration patience) {
        this.site = site;
        observer = new Observer(site, model, patience);
    }

    /**
     * Runs one.
     *
     * @param launchers gives the version of each host, from 1
     * @param patience how long Queztl may take for what it does by itself
     * @param fatal whether a violation ends the run
     */
    static Outcome run(
            Scenario scenario,
            IntFunction<Launcher> launchers,
            Duration patience,
            Predicate<Rule> fatal)
            throws Exception {
        List<Launcher> hosts =
                IntStream.rangeClosed(1, scenario.hosts()).mapToObj(launchers).toList();
        try (Site site = Site.start(hosts, scenario.places())) {
            Outcome outcome = null;
            try {
                outcome = new Driver(site, patience).run(scenario, fatal);
                return outcome;
            } finally {
                if (outcome == null || !outcome.findings().isEmpty()) {
                    site.keepEvidence();
                }
            }
        }
    }

    private Outcome run(Scenario scenario, Predicate<Rule> fatal) throws Exception {
        observer.recovery();
        for (Role role : List.of(Role.VIEWER, Role.OPERATOR)) {
            createToken(role);
        }
        for (List<Action> round : scenario.rounds()) {
            perform(round);
            round.stream()
                    .filter(performed::containsKey)
                    .forEach(each ->
                            Evidence.note(
                                    "seed %d: %s -> %s"
                                            .formatted(
                                                    scenario.seed(), each, performed.get(each))));
            observe(round);
            for (Violation each : model.violations) {
                findings.putIfAbsent(
                        each.rule(), new Outcome.Finding(each, List.copyOf(performed.keySet())));
            }
            model.violations.clear();
            if (findings.keySet().stream().anyMatch(fatal)) {
                break;
            }
        }
        StringBuilder logs = new StringBuilder();
        for (Host host : site.hosts) {
            logs.append(host.log());
        }
        return new Outcome(performed, findings, logs.toString());
    }

    private void createToken(Role role) throws IOException, InterruptedException {
        Wait.until(
                Rest.LIMIT,
                () -> {
                    Object body = Map.of("name", "t" + model.number(), "role", role.toString());
                    Reply reply = site.host(1).ask("POST", "/v1/tokens", body);
                    tokens.put(role, reply.text("secret"));
                    return reply.ok();
                });
    }

    private void perform(List<Action> round) throws Exception {
        Instant begun = Instant.now();
        Map<Action, Session> sessions = new LinkedHashMap<>();
        round.forEach(each -> sessions.put(each, new Session(observer, lock, tokens, each, round)));
        Map<Action, FutureTask<?>> tasks = new LinkedHashMap<>();
        sessions.forEach((action, session) -> {
            FutureTask<?> task = new FutureTask<>(() -> perform(action, session));
            Thread.ofPlatform().daemon().name("step-" + action.number()).start(task);
            tasks.put(action, task);
        });
        for (FutureTask<?> task : tasks.values()) {
            while (!isDone(task)) {
                tick(round.stream().filter(each -> !tasks.get(each).isDone()).toList());
            }
        }
        long seconds = Duration.between(begun, Instant.now()).toSeconds();
        String slow = seconds < 3 ? "" : " (" + seconds + " s)";
        sessions.forEach((action, session) -> {
            if (!session.outcomes.isEmpty()) {
                performed.put(action, String.join("; ", session.outcomes) + slow);
            }
        });
    }

    private Action perform(Action action, Session session)
            throws IOException, InterruptedException {
        Thread.sleep(action.delayMillis());
        lock.lock();
        try {
            action.step().run(session);
            return action;
        } finally {
            lock.unlock();
        }
    }

    private static boolean isDone(FutureTask<?> task)
            throws InterruptedException, ExecutionException {
        try {
            task.get(TICK.toMillis(), TimeUnit.MILLISECONDS);
            return true;
        } catch (TimeoutException e) {
            return false;
        }
    }

    /** Watches the runners, and ends a hang once only the commands for its place are left. */
    private void tick(List<Action> running) throws IOException, InterruptedException {
        watchRunners();
        if (!lock.tryLock()) {
            return;
        }
        try {
            site.expireLocks();
            List<Storage> hung =
                    running.stream()
                            .filter(each -> !(each.step() instanceof Step.Fault))
                            .flatMap(each -> Stream.ofNullable(each.step().place()))
                            .map(site::storage)
                            .filter(Storage::hangs)
                            .toList();
            for (Storage storage : hung.size() == running.size() ? hung : List.<Storage>of()) {
                storage.resume();
            }
        } finally {
            lock.unlock();
        }
    }

    private void watchRunners() {
        if (site.isCluster() && Runners.twice(site) instanceof Violation violation) {
            model.violations.add(violation);
        }
    }

    private void observe(List<Action> round) throws IOException, InterruptedException {
        watchRunners();
        List<Step> steps = round.stream().filter(performed::containsKey).map(Action::step).toList();
        if (steps.isEmpty()) {
            return;
        }
        observer.vms();
        for (Place place : site.storages.keySet()) {
            if (steps.stream()
                    .anyMatch(step -> step.place() == place || step instanceof Step.Fault)) {
                observer.place(place);
            }
        }
    }
}
