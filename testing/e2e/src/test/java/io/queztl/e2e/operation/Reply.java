package io.queztl.e2e.operation;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import tools.jackson.databind.JsonNode;

/** The outcome of a request, with HTTP's status. */
record Reply(int status, JsonNode body) {
    /** The connection has failed, so the request may or may not have had its effect. */
    static final int BROKEN = 0;

    /** There was no outcome in time, as of a task that still runs. */
    static final int LATE = 202;

    static final int DENIED = 403;
    static final int NOT_FOUND = 404;
    static final int DAMAGED = 422;
    static final int BUG = 500;
    static final int UNAVAILABLE = 503;

    static Reply of(int status, String detail) {
        return new Reply(status, Rest.JSON.createObjectNode().put("detail", detail));
    }

    boolean ok() {
        return status / 100 == 2 && status != LATE;
    }

    /** Returns whether the request is known to have ended, with or without success. */
    boolean isFinal() {
        return ok() || status / 100 == 4;
    }

    /** Returns this reply to a request of the test's own set-up. */
    Reply require() {
        assertThat(ok()).as(toString()).isTrue();
        return this;
    }

    /** Returns whether an ended task's state and warnings fit its result. 0.5.0 has no summary. */
    boolean isTruthful() {
        if (!body.has("summary")) {
            return true;
        }
        List<String> undone = new ArrayList<>(result().path("failed").propertyNames());
        undone.addAll(result().path("left").propertyNames());
        boolean done = body.path("state").asString("").equals("done");
        return done == (undone.isEmpty() && !body.hasNonNull("problem"))
                && undone.stream().allMatch(body.path("warnings").toString()::contains);
    }

    /** Returns the result of a task, or else the body. */
    JsonNode result() {
        return body.has("begun") ? body.path("result") : body;
    }

    String text(String member) {
        return result().path(member).asString("");
    }

    @Override
    public String toString() {
        return ok() ? "ok" : status + " " + body.path("detail").asString("");
    }
}
