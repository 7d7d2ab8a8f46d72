package io.queztl.daemon;

import io.queztl.api.access.Role;
import io.queztl.api.request.Limit;
import io.queztl.api.request.RequestException;
import io.queztl.base.CommandException;
import io.queztl.base.json.Json;
import io.queztl.vmm.config.VmException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeSet;
import java.util.concurrent.TimeoutException;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.eclipse.jetty.http.HttpException;
import org.eclipse.jetty.http.HttpHeader;
import org.eclipse.jetty.http.HttpStatus;
import org.eclipse.jetty.io.EofException;
import org.eclipse.jetty.server.Handler;
import org.eclipse.jetty.server.Request;
import org.eclipse.jetty.server.Response;
import org.eclipse.jetty.server.handler.ErrorHandler;
import org.eclipse.jetty.util.Callback;
import org.eclipse.jetty.util.URIUtil;
import org.jspecify.annotations.Nullable;

/** Dispatches each request to its route, and turns failures into error responses. */
final class Router extends Handler.Abstract {
    private static final String PROBLEM = "application/problem+json";
    private static final Pattern PARAMETER = Pattern.compile("\\{([a-z]+)(\\*?)}");

    private final Access access;
    private final Guard guard;
    private final List<Route> routes = new ArrayList<>();
    private volatile long lastNanos = System.nanoTime();

    /** Handles the requests of one route. */
    @FunctionalInterface
    interface Action {
        /** Sends the response. */
        void run(Exchange exchange) throws Problem, IOException, InterruptedException;
    }

    private record Route(
            String method, String path, Pattern pattern, @Nullable Role role, Action action) {}

    Router(Access access, Guard guard) {
        this.guard = guard;
        this.access = access;
    }

    /**
     * Adds a route.
     *
     * @param role the least that a caller needs; its calls of services are checked, too
     * @param path such as {@code /v1/vms/{vm}}; {@code {name*}} may have slashes
     */
    void add(Role role, String method, String path, Action action) {
        add(method, path, role, action);
    }

    /** Adds a GET route that needs no token. */
    void addOpen(String path, Action action) {
        add("GET", path, null, action);
    }

    /** Adds a POST route that checks its caller itself. */
    void addOpenPost(String path, Action action) {
        add("POST", path, null, action);
    }

    private void add(String method, String path, @Nullable Role role, Action action) {
        String pattern =
                PARAMETER
                        .matcher(path)
                        .replaceAll(name ->
                                "(?<%s>%s)"
                                        .formatted(
                                                name.group(1),
                                                name.group(2).isEmpty() ? "[^/]+" : ".+"));
        routes.add(new Route(method, path, Pattern.compile(pattern), role, action));
    }

    /** All routes, as {@code METHOD PATH ROLE}, for comparison with openapi.json. */
    List<String> all() {
        return routes.stream()
                .map(route ->
                        route.method()
                                + " "
                                + route.path()
                                + " "
                                + Objects.toString(route.role(), "none"))
                .toList();
    }

    Guard guard() {
        return guard;
    }

    /** When the last request arrived, by {@link System#nanoTime}. */
    long lastNanos() {
        return lastNanos;
    }

    @Override
    public boolean handle(Request request, Response response, Callback callback) {
        lastNanos = System.nanoTime();
        Exchange exchange =
                new Exchange(request, response, callback, access.identify(request), guard);
        response.getHeaders().put("X-Content-Type-Options", "nosniff");
        try {
            ConnectionGate.admit(exchange, exchange.caller().has(Role.VIEWER));
            Limit.checkQuery(Objects.requireNonNullElse(request.getHttpURI().getQuery(), ""));
            dispatch(exchange, request.getMethod(), Request.getPathInContext(request));
        } catch (RequestException e) {
            // The rest of the body, if there is one, is not read.
            exchange.header("Connection", "close");
            sendProblem(exchange, new Problem(e.status(), e.getMessage()));
        } catch (Problem | CommandException | VmException e) {
            sendProblem(exchange, Problem.of(e));
        } catch (EofException e) {
            callback.failed(e); // the client has disconnected
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            callback.failed(e);
        } catch (IOException | RuntimeException | StackOverflowError | OutOfMemoryError e) {
            if (e instanceof HttpException malformed) {
                sendProblem(exchange, malformed(malformed.getCode(), malformed.getReason()));
            } else if (e instanceof IOException
                    && (response.isCommitted() || !exchange.connected())) {
                callback.failed(e); // the client has left, or has stopped reading
            } else if (e.getCause() instanceof TimeoutException) {
                sendProblem(
                        exchange,
                        new Problem(408, "the rest of the request did not arrive in time."));
            } else {
                sendProblem(exchange, Problem.of(e));
            }
        }
        return true;
    }

    private void dispatch(Exchange exchange, String method, String path)
            throws Problem, IOException, InterruptedException {
        TreeSet<String> others = new TreeSet<>();
        for (Route route : routes) {
            Matcher found = route.pattern().matcher(path);
            if (!found.matches()) {
                continue;
            }
            if (!route.method().equals(method)) {
                others.add(route.method());
                continue;
            }
            Map<String, String> names = new LinkedHashMap<>();
            for (String name : found.namedGroups().keySet()) {
                names.put(name, URIUtil.decodePath(Objects.requireNonNull(found.group(name))));
            }
            if (route.role() instanceof Role role) {
                authorize(exchange, role, route, names);
            }
            exchange.pathParameters(names);
            route.action().run(exchange);
            return;
        }
        if (others.isEmpty()) {
            throw new Problem(
                    404, "unknown path '%s'; /openapi.json lists the routes.".formatted(path));
        }
        exchange.header("Allow", String.join(", ", others));
        throw new Problem(
                405,
                "'%s' takes %s, not %s.".formatted(path, String.join(" and ", others), method));
    }

    private void authorize(Exchange exchange, Role role, Route route, Map<String, String> names)
            throws Problem {
        Caller caller = exchange.caller();
        try {
            if (caller.role() == null) {
                exchange.header("WWW-Authenticate", "Bearer");
                throw new Problem(401, caller.problem());
            }
            caller.require(role);
        } catch (Problem | CommandException e) {
            access.auditor()
                    .failed(
                            caller,
                            RouteAction.of(route.method(), route.path()),
                            names.values().stream()
                                    .map(guard::vmName)
                                    .collect(Collectors.joining(" ")),
                            e);
            if (!exchange.request().consumeAvailable()) {
                exchange.header("Connection", "close"); // its body is still arriving
            }
            throw e;
        }
        access.watch(exchange);
    }

    /** Sends the error response for a request that Jetty rejects before it is routed. */
    static boolean refuse(Request request, Response response, Callback callback) {
        Object reason = request.getAttribute(ErrorHandler.ERROR_MESSAGE);
        int status = response.getStatus();
        Problem problem = malformed(status, reason);
        if (status == 500
                && request.getAttribute(ErrorHandler.ERROR_EXCEPTION) instanceof Throwable e) {
            problem = Problem.of(e);
        }
        problem.log(describe(request));
        byte[] bytes = (Json.write(problem.members()) + "\n").getBytes(StandardCharsets.UTF_8);
        response.getHeaders().put(HttpHeader.CONTENT_TYPE, PROBLEM);
        response.write(true, ByteBuffer.wrap(bytes), callback);
        return true;
    }

    private static Problem malformed(int status, @Nullable Object reason) {
        if (status == 414 || status == 431) {
            return new Problem(
                    status,
                    "the URL and the headers have more than %d KiB together."
                            .formatted(Limit.REST_HEADER_BYTES.value() >> 10));
        }
        return new Problem(
                status,
                "malformed request: %s."
                        .formatted(reason == null ? HttpStatus.getMessage(status) : reason));
    }

    private static String describe(Request request) {
        return request.getMethod() + " " + request.getHttpURI().getPath();
    }

    private static void sendProblem(Exchange exchange, Problem problem) {
        problem.log(describe(exchange.request()));
        if (exchange.response().isCommitted()) {
            // A truncated response must not look complete.
            exchange.callback().failed(problem);
            return;
        }

        try {
            exchange.respond(
                    problem.status(),
                    PROBLEM,
                    (Json.write(problem.members()) + "\n").getBytes(StandardCharsets.UTF_8));
        } catch (IOException e) {
            exchange.callback().failed(e);
        }
    }
}
