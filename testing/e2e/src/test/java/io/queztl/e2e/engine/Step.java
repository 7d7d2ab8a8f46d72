package io.queztl.e2e.engine;

/**
 * Requests that are sent to both engines.
 *
 * @param kind by which {@link Differences} knows it
 * @param subject a container, or another object of the engine
 * @param detail its options
 * @param alone whether it concerns more than one container, and so cannot run beside other steps
 */
record Step(String kind, String subject, String detail, boolean alone, Action action) {
    /** Sends the requests to one engine. */
    @FunctionalInterface
    interface Action {
        void perform(Engine engine, Observation seen) throws Exception;
    }

    /** One that is a single request without a body, whose status is compared. */
    static Step request(String kind, String subject, boolean alone, String route) {
        return new Step(
                kind,
                subject,
                route,
                alone,
                (engine, seen) -> seen.status(engine.ask(route, subject)));
    }
}
