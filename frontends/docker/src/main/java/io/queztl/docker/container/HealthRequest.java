package io.queztl.docker.container;

import io.queztl.api.spec.HealthCheck;
import io.queztl.api.spec.HealthCheckSpec;
import io.queztl.base.json.JsonObject;
import io.queztl.docker.http.DockerException;
import io.queztl.store.vm.Health;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Health checks and their results in the formats of Docker's API. */
final class HealthRequest {
    private HealthRequest() {}

    /** The health check in a container's configuration. */
    static HealthCheckSpec parse(JsonObject config) {
        JsonObject health = config.object("Healthcheck");
        return new HealthCheckSpec(
                health.textOrTexts("Test"),
                config.textOrTexts("Shell"),
                config.text("User"),
                health.number("Interval"),
                health.number("Timeout"),
                health.number("StartPeriod"),
                health.number("StartInterval"),
                health.number("Retries"));
    }

    /** The complete health check; null if there is none. */
    static @Nullable HealthCheck check(HealthCheckSpec request) throws DockerException {
        try {
            return request.check();
        } catch (IllegalArgumentException e) {
            throw new DockerException(DockerException.BAD_REQUEST, String.valueOf(e.getMessage()));
        }
    }

    /** Docker's name for the health status; {@code none} without a health check. */
    static String status(Container container) {
        Health health = container.vm().health();
        return health == null
                ? "none"
                : !container.vm().running()
                        ? "unhealthy" // as Docker reports for a stopped container
                        : health.status().text();
    }

    /** The value of {@code State.Health}; null without a health check. */
    static @Nullable Map<String, Object> state(Container container) {
        Health health = container.vm().health();
        if (health == null) {
            return null;
        }
        List<Object> log = new ArrayList<>();
        for (Health.Probe probe : health.log()) {
            Map<String, Object> each = new LinkedHashMap<>();
            each.put("Start", probe.start().toString());
            each.put("End", probe.end().toString());
            each.put("ExitCode", probe.status());
            each.put("Output", probe.output());
            log.add(each);
        }
        Map<String, Object> members = new LinkedHashMap<>();
        members.put("Status", status(container));
        members.put("FailingStreak", health.streak());
        members.put("Log", log);
        return members;
    }
}
