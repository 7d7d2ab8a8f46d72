package io.queztl.e2e.operation;

/** A broken promise. */
record Violation(Rule rule, String detail) {
    @Override
    public String toString() {
        return rule + ": " + detail;
    }
}
