package io.queztl.e2e.operation;

import io.queztl.api.access.Role;
import io.queztl.e2e.support.Queztl;
import io.queztl.e2e.support.Tool;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.locks.Lock;
import org.jspecify.annotations.Nullable;

/**
 * What one {@link Action} works with. The steps of a round take turns with the model: each holds
 * the lock, except while it waits for a reply.
 */
final class Session {
    final Site site;
    final Model model;
    final Host host;
    final Role role;
    final Observer observer;

    /** Whether no other step runs meanwhile. */
    final boolean alone;

    /** Whether no host has a fault before or during the round. */
    final boolean calm;

    /** The places that had no fault when the round began. */
    private final Set<Place> well = EnumSet.noneOf(Place.class);

    /** What the step has done, for the report; empty if it has done nothing. */
    final List<String> outcomes = new ArrayList<>();

    private final Lock lock;
    private final Map<Role, String> tokens;

    /** A wait for Queztl. */
    @FunctionalInterface
    interface Call {
        Reply send() throws IOException, InterruptedException;
    }

    Session(
            Observer observer,
            Lock lock,
            Map<Role, String> tokens,
            Action action,
            List<Action> round) {
        this.observer = observer;
        this.lock = lock;
        this.tokens = tokens;
        site = observer.site;
        model = observer.model;
        host = site.host(action.host());
        role = action.role();
        alone = round.size() == 1;
        calm = site.isCalm() && round.stream().noneMatch(each -> each.step() instanceof Step.Fault);
        site.storages.keySet().stream()
                .filter(place -> site.storage(place).isWell())
                .forEach(well::add);
    }

    boolean may(Role needed) {
        return role.compareTo(needed) >= 0;
    }

    /** Returns whether nothing can keep an admin's request for a place from working. */
    boolean isUndisturbed(Place place) {
        return alone && role == Role.ADMIN && isCalm(place);
    }

    /** Returns whether neither a host nor a place has a fault before or during the round. */
    boolean isCalm(Place place) {
        return calm && well.contains(place);
    }

    String location(Place place) {
        return site.storage(place).location();
    }

    /** Sends a request in the step's role. */
    Reply ask(Role needed, String method, String path, @Nullable Object body)
            throws IOException, InterruptedException {
        return ask(host, needed, method, path, body);
    }

    /** Sends it to another host than the step's. */
    Reply ask(Host to, Role needed, String method, String path, @Nullable Object body)
            throws IOException, InterruptedException {
        return call(
                to,
                needed,
                method + " " + path,
                () ->
                        role == Role.ADMIN
                                ? to.ask(method, path, body)
                                : Rest.overTcp(to, url(to) + path, token(), method, body));
    }

    /** Sends a request that must work in the end, and repeats it while a cluster is too busy. */
    Reply insist(Place place, Rule rule, String path, Object body)
            throws IOException, InterruptedException {
        Reply reply = ask(Role.ADMIN, "POST", path, body);
        for (int i = 0; i < 10 && isUndisturbed(place) && isBusy(reply); i++) {
            Thread.sleep(Duration.ofSeconds(i));
            reply = ask(Role.ADMIN, "POST", path, body);
        }
        if (!reply.ok() && reply.status() != Reply.NOT_FOUND && isUndisturbed(place)) {
            model.violated(rule, "%s: %s", path, reply);
        }
        return reply;
    }

    boolean isBusy(Reply reply) {
        return site.isCluster() && reply.status() == Reply.UNAVAILABLE;
    }

    /** Runs a command in the step's role, as from a laptop unless that is an admin. */
    Reply command(Role needed, String... arguments) throws IOException, InterruptedException {
        return call(
                host,
                needed,
                String.join(" ", arguments),
                () -> {
                    ProcessBuilder command = host.queztl(arguments);
                    if (role != Role.ADMIN) {
                        String remote = "lab" + System.nanoTime();
                        run(host.queztl("remote", "add", remote, url(host), "--token", token()));
                        command.environment().put("QUEZTL_REMOTE", remote);
                    }
                    return run(command);
                });
    }

    private static Reply run(ProcessBuilder command) throws IOException, InterruptedException {
        command.command().addAll(0, List.of("timeout", "-s", "KILL", Rest.LIMIT.toSeconds() + "s"));
        Instant end = Instant.now().plus(Rest.LIMIT);
        Queztl.Result result = Tool.result(command);
        int status =
                switch (result.status()) {
                    case 0 -> 200;
                    case 16 -> Reply.DENIED;
                    default -> Instant.now().isAfter(end) ? Reply.LATE : Reply.BROKEN;
                };
        return Reply.of(status, result.err().strip());
    }

    private static String url(Host host) {
        String url = host.ask("POST", "/v1/web", null).text("url");
        return url.isEmpty() ? "http://127.0.0.1:1" : url.replaceFirst("/#.*", "");
    }

    private String token() {
        return Objects.requireNonNull(tokens.get(role));
    }

    private Reply call(Host to, Role needed, String what, Call call)
            throws IOException, InterruptedException {
        if (!to.isOn()) {
            return Reply.of(Reply.BROKEN, "the host is off");
        }
        Reply reply;
        lock.unlock();
        try {
            reply = call.send();
        } finally {
            lock.lock();
        }
        outcomes.add(reply.toString());
        if (reply.ok() && !may(needed)) {
            model.violated(Rule.RIGHTS, "%s has succeeded for the role %s", what, role);
        } else if (reply.status() == Reply.LATE) {
            model.violated(Rule.HANG, "%s: %s", what, reply.body());
        } else if (reply.status() == Reply.BUG) {
            model.violated(Rule.INTERNAL_ERROR, "%s: %s", what, reply);
        } else if (reply.ok() && !reply.isTruthful()) {
            model.violated(Rule.TASK_UNTRUE, "%s: %s", what, reply.body());
        }
        return reply;
    }
}
