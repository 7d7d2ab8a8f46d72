package io.queztl.e2e.operation;

import static org.assertj.core.api.Assertions.fail;

import io.queztl.e2e.support.Launcher;
import io.queztl.e2e.support.Queztl;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * Runs seeds against one version, and shrinks what they find.
 *
 * @param patience how long Queztl may take for what it does by itself
 */
record Search(Launcher launcher, Duration patience) {
    /** The numbers of the steps to run, separated by commas; by default all. */
    private static final String STEPS = "queztl.operation.steps";

    private static final int TRIALS = Integer.getInteger("queztl.operation.trials", 40);

    static Search ofCheckout() {
        return new Search(Queztl.LAUNCHER, Duration.ofMinutes(3));
    }

    /** Returns the scenario of a seed. */
    Scenario scenario(long seed) {
        Scenario whole = Generator.generate(seed);
        if (!(System.getProperty(STEPS) instanceof String steps)) {
            return whole;
        }
        Set<String> numbers = Set.of(steps.split(",", -1));
        return whole.with(
                whole.actions().stream()
                        .filter(each -> numbers.contains("" + each.number()))
                        .toList());
    }

    /** Runs a scenario up to a fatal violation, and prints a line about it. */
    Outcome run(Scenario scenario, Predicate<Rule> fatal) throws Exception {
        Instant begun = Instant.now();
        Outcome outcome = Driver.run(scenario, _ -> launcher, patience, fatal);
        System.out.printf(
                "seed %d: %d of %d steps on %d host(s) in %d s, violations: %s%n",
                scenario.seed(),
                outcome.performed().size(),
                scenario.actions().size(),
                scenario.hosts(),
                Duration.between(begun, Instant.now()).toSeconds(),
                outcome.findings().keySet());
        return outcome;
    }

    /** Returns the shortest run that it finds with the same violation as an outcome. */
    Outcome shrink(Scenario scenario, Outcome outcome, Rule rule) throws Exception {
        List<Outcome> failing = new ArrayList<>(List.of(outcome));
        Shrinker.shrink(
                outcome.finding(rule).actions(),
                action -> action.step().getClass(),
                TRIALS,
                actions -> {
                    Outcome trial = run(scenario.with(actions), rule::equals);
                    if (!trial.findings().containsKey(rule)) {
                        return null;
                    }
                    failing.add(trial);
                    return trial.finding(rule).actions();
                });
        return failing.getLast();
    }

    /** Describes a violation, with the command that repeats it. */
    String report(Scenario scenario, Outcome outcome, Rule rule) {
        Outcome.Finding finding = outcome.finding(rule);
        StringBuilder text = new StringBuilder();
        text.append(
                "seed %d, %d host(s): %s%n"
                        .formatted(scenario.seed(), scenario.hosts(), finding.violation()));
        for (Action action : finding.actions()) {
            text.append("%s -> %s%n".formatted(action, outcome.performed().get(action)));
        }
        String steps =
                finding.actions().stream()
                        .map(each -> "" + each.number())
                        .collect(Collectors.joining(","));
        text.append("repeat it with: ./dev soak OperationTest -Dqueztl.seed=");
        text.append(scenario.seed());
        return text + " -D%s=%s%n".formatted(STEPS, steps);
    }

    /** Runs a seed, and fails with the shortest sequence for its first violation. */
    Outcome check(long seed) throws Exception {
        Scenario scenario = scenario(seed);
        Outcome outcome = run(scenario, _ -> true);
        for (Rule rule : outcome.findings().keySet()) {
            System.out.print(report(scenario, outcome, rule) + outcome.logs());
            fail(report(scenario, shrink(scenario, outcome, rule), rule));
        }
        return outcome;
    }
}
