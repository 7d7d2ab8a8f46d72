package io.queztl.daemon;

import io.queztl.base.CommandException;
import io.queztl.base.json.Json;
import io.queztl.docker.request.Limit;
import io.queztl.docker.request.RequestException;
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
import org.eclipse.jetty.http.HttpException;
import org.eclipse.jetty.http.HttpHeader;
import org.eclipse.jetty.http.HttpStatus;
import org.eclipse.jetty.io.EofException;
import org.eclipse.jetty.server.Handler;
import org.eclipse.jetty.server.Request;
import org.eclipse.jetty.server.Response;
import org.eclipse.jetty.server.handler.ErrorHandler;
import org.eclipse.jetty.util.Callback;
import org.jspecify.annotations.Nullable;

/** Finds who answers a request, and answers for whoever cannot. */
final class Router extends Handler.Abstract {
    private static final String PROBLEM = "application/problem+json";
    private static final Pattern PARAMETER = Pattern.compile("\\{([a-z]+)(\\*?)}");

    private final Access access;
    private final List<Route> routes = new ArrayList<>();
    private volatile long lastNanos = System.nanoTime();

    /** Answers one kind of request. */
    @FunctionalInterface
    interface Answer {
        /**
         * Does it.
         *
         * @param path what stands for the names in braces
         */
        void to(Exchange exchange, Map<String, String> path)
                throws Problem, IOException, InterruptedException;
    }

    private record Route(
            String method, String path, Pattern pattern, boolean open, Answer answer) {}

    Router(Access access) {
        this.access = access;
    }

    /**
     * Adds a route.
     *
     * @param path such as {@code /v1/vms/{vm}}; {@code {name*}} may have slashes
     */
    void add(String method, String path, Answer answer) {
        add(method, path, false, answer);
    }

    /** Adds one for everybody, who need not say who he is. */
    void addOpen(String path, Answer answer) {
        add("GET", path, true, answer);
    }

    private void add(String method, String path, boolean open, Answer answer) {
        String pattern =
                PARAMETER
                        .matcher(path)
                        .replaceAll(name ->
                                "(?<%s>%s)"
                                        .formatted(
                                                name.group(1),
                                                name.group(2).isEmpty() ? "[^/]+" : ".+"));
        routes.add(new Route(method, path, Pattern.compile(pattern), open, answer));
    }

    /**
     * All routes, as {@code METHOD PATH}, for whoever compares them with what is written of them.
     */
    List<String> all() {
        return routes.stream().map(route -> route.method() + " " + route.path()).toList();
    }

    /** When the last request came, by {@link System#nanoTime}. */
    long lastNanos() {
        return lastNanos;
    }

    @Override
    public boolean handle(Request request, Response response, Callback callback) {
        lastNanos = System.nanoTime();
        Exchange exchange = new Exchange(request, response, callback);
        response.getHeaders().put("X-Content-Type-Options", "nosniff");
        try {
            boolean authorized = access.authorizes(request);
            ConnectionGate.admit(exchange, authorized);
            Limit.checkQuery(Objects.requireNonNullElse(request.getHttpURI().getQuery(), ""));
            answer(exchange, authorized, request.getMethod(), Request.getPathInContext(request));
        } catch (RequestException e) {
            // The rest of the body, if there is one, is not read.
            exchange.header("Connection", "close");
            say(exchange, new Problem(e.status(), e.getMessage()));
        } catch (Problem e) {
            say(exchange, e);
        } catch (CommandException e) {
            say(exchange, Problem.of(e));
        } catch (VmException e) {
            say(exchange, Problem.of(e));
        } catch (EofException e) {
            callback.failed(e); // nobody is there to hear it
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            callback.failed(e);
        } catch (IOException | RuntimeException | StackOverflowError | OutOfMemoryError e) {
            if (e instanceof HttpException malformed) {
                say(exchange, malformed(malformed.getCode(), malformed.getReason()));
            } else if (e instanceof IOException
                    && (response.isCommitted() || !exchange.connected())) {
                callback.failed(e); // the client has left, or has stopped reading
            } else if (e.getCause() instanceof TimeoutException) {
                say(exchange, new Problem(408, "the rest of the request did not arrive in time."));
            } else {
                say(exchange, Problem.bug(e));
            }
        }
        return true;
    }

    private void answer(Exchange exchange, boolean authorized, String method, String path)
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
            if (!route.open() && !authorized) {
                exchange.header("WWW-Authenticate", "Bearer");
                throw new Problem(
                        401,
                        "this needs the token: 'Authorization: Bearer TOKEN'; 'queztl web' has it.");
            }
            Map<String, String> names = new LinkedHashMap<>();
            for (String name : found.namedGroups().keySet()) {
                names.put(name, Objects.requireNonNull(found.group(name)));
            }
            route.answer().to(exchange, names);
            return;
        }
        if (others.isEmpty()) {
            throw new Problem(
                    404, "there is no '%s'; /openapi.json lists what there is.".formatted(path));
        }
        exchange.header("Allow", String.join(", ", others));
        throw new Problem(
                405,
                "'%s' takes %s, not %s.".formatted(path, String.join(" and ", others), method));
    }

    /** Answers what the web server refuses before anybody here sees it. */
    static boolean refuse(Request request, Response response, Callback callback) {
        Object said = request.getAttribute(ErrorHandler.ERROR_MESSAGE);
        int status = response.getStatus();
        Problem problem = malformed(status, said);
        if (status == 500
                && request.getAttribute(ErrorHandler.ERROR_EXCEPTION) instanceof Throwable e) {
            problem = Problem.bug(e);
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
                "the request makes no sense: %s."
                        .formatted(reason == null ? HttpStatus.getMessage(status) : reason));
    }

    private static String describe(Request request) {
        return request.getMethod() + " " + request.getHttpURI().getPath();
    }

    private static void say(Exchange exchange, Problem problem) {
        problem.log(describe(exchange.request()));
        if (exchange.response().isCommitted()) {
            // Half an answer must not look like a whole one.
            exchange.callback().failed(problem);
            return;
        }
        try {
            exchange.answer(
                    problem.status(),
                    PROBLEM,
                    (Json.write(problem.members()) + "\n").getBytes(StandardCharsets.UTF_8));
        } catch (IOException e) {
            exchange.callback().failed(e);
        }
    }
}
