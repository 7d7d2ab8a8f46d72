package io.queztl.e2e.operation;

import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SequencedMap;

/**
 * What a run has done and found.
 *
 * @param performed the actions that have done something, each with what happened
 * @param findings the first violation of each rule
 * @param logs the ends of the daemons' logs
 */
record Outcome(SequencedMap<Action, String> performed, Map<Rule, Finding> findings, String logs) {
    /** A violation, and the actions up to it. */
    record Finding(Violation violation, List<Action> actions) {}

    Finding finding(Rule rule) {
        return Objects.requireNonNull(findings.get(rule));
    }
}
