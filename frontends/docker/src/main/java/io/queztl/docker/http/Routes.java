package io.queztl.docker.http;

import io.queztl.api.request.Failures;
import io.queztl.api.request.RequestException;
import io.queztl.base.CommandException;
import io.queztl.linux.Reasons;
import io.queztl.vmm.config.VmException;
import java.io.IOException;
import java.nio.file.FileSystemException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Dispatches requests to their handlers, and turns exceptions into error responses. */
public final class Routes {
    private static final Pattern PARAMETER = Pattern.compile("\\{([a-z]+)(\\*?)}");
    private static final Pattern VERSIONED = Pattern.compile("/v([0-9])\\.([0-9]{1,3})(/.*)");
    private static final int OLDEST = 24;

    private final List<Route> routes = new ArrayList<>();

    private Interceptor interceptor = (exchange, path) -> false;

    /** A handler that sees every request before the routes do. */
    @FunctionalInterface
    public interface Interceptor {
        /**
         * Handles a request, or leaves it to the routes.
         *
         * @param path without the version
         * @return whether it is answered
         */
        boolean answer(HttpExchange exchange, String path)
                throws DockerException, IOException, InterruptedException;
    }

    /** Handles the requests of one route. */
    @FunctionalInterface
    public interface Handler {
        void handle(HttpExchange exchange)
                throws DockerException, IOException, InterruptedException;
    }

    /**
     * A route.
     *
     * @param path such as {@code /containers/{id}/json}
     * @param refusal why the route is not supported; null if it is
     * @param options its rows of the {@link OptionTable}
     */
    public record Route(
            String method,
            String path,
            Pattern pattern,
            @Nullable String refusal,
            OptionCheck options,
            Handler answer) {}

    /**
     * Adds a route.
     *
     * @param path with parameters in braces; {@code {name*}} may contain slashes
     */
    public void add(String method, String path, Handler answer) {
        add(method, path, null, answer);
    }

    /**
     * Adds a route that Docker supports and this engine does not.
     *
     * @param message why, and what to do instead
     */
    public void refuse(String method, String path, String message) {
        add(
                method,
                path,
                message,
                exchange -> {
                    throw new DockerException(DockerException.NOT_IMPLEMENTED, message);
                });
    }

    private void add(String method, String path, @Nullable String refusal, Handler answer) {
        String pattern =
                PARAMETER
                        .matcher(path)
                        .replaceAll(name ->
                                "(?<%s>%s)"
                                        .formatted(
                                                name.group(1),
                                                name.group(2).isEmpty() ? "[^/]+" : ".+"));
        OptionCheck options =
                new OptionCheck(OptionTable.ENGINE.rules(method + " " + path.replace("*}", "}")));
        routes.add(new Route(method, path, Pattern.compile(pattern), refusal, options, answer));
    }

    /** Sets the handler that comes before all routes. */
    public void first(Interceptor asked) {
        interceptor = asked;
    }

    /** All routes, in order. */
    public List<Route> all() {
        return List.copyOf(routes);
    }

    /** Sends the response to a request, or an error. */
    public void answer(HttpExchange exchange) throws IOException, InterruptedException {
        DockerException refusal;
        Throwable bug = null;
        try {
            String path = path(exchange.path());
            if (!interceptor.answer(exchange, path)) {
                find(exchange, path).handle(exchange);
            }
            exchange.complete();
            return;
        } catch (DockerException e) {
            refusal = e;
        } catch (CommandException e) {
            refusal = DockerException.of(e);
        } catch (VmException e) {
            refusal =
                    new DockerException(
                            DockerException.BAD_REQUEST, String.valueOf(e.getMessage()));
        } catch (RequestException e) {
            if (exchange.answered()) {
                throw e;
            }
            exchange.refuse(e);
            return;
        } catch (RuntimeException | StackOverflowError | OutOfMemoryError e) {
            bug = e;
            refusal = new DockerException(DockerException.FAILED, Failures.bug(e));
        } catch (IOException e) {
            if (exchange.answered() && !(e instanceof FileSystemException)) {
                throw e; // the client has disconnected
            }
            refusal =
                    new DockerException(
                            DockerException.FAILED,
                            "I/O error on the host: %s.".formatted(Reasons.withFile(e)));
        }
        if (refusal.status() == DockerException.FAILED) {
            Failures.log(exchange.method() + " " + exchange.path(), refusal.getMessage(), bug);
        }
        if (exchange.answered()) {
            // A partial response must not look complete.
            throw new IOException(refusal);
        }
        exchange.json(
                refusal.status(), Map.of("message", Failures.shortened(refusal.getMessage())));
    }

    private Handler find(HttpExchange exchange, String path) throws DockerException, IOException {
        for (Route route : routes) {
            Matcher found = route.pattern().matcher(path);
            boolean head = exchange.method().equals("HEAD") && path.equals("/_ping");
            if (found.matches() && (route.method().equals(exchange.method()) || head)) {
                Map<String, String> names = new LinkedHashMap<>();
                for (String name : found.namedGroups().keySet()) {
                    names.put(name, Objects.requireNonNull(found.group(name)));
                }
                exchange.names(names);
                if (route.refusal() == null) {
                    exchange.check(route.options());
                }
                return route.answer();
            }
        }
        throw new DockerException(DockerException.NOT_FOUND, "page not found");
    }

    /** Removes the version prefix, and refuses unsupported versions. */
    private static String path(String path) throws DockerException {
        Matcher m = VERSIONED.matcher(path);
        if (!m.matches()) {
            return path;
        }
        int minor = Integer.parseInt(m.group(2));
        int newest = Integer.parseInt(HttpExchange.VERSION.substring(2));
        if (!m.group(1).equals("1") || minor > newest) {
            throw new DockerException(
                    DockerException.BAD_REQUEST,
                    "client version %s.%s is too new. Maximum supported API version is %s"
                            .formatted(m.group(1), m.group(2), HttpExchange.VERSION));
        }
        if (minor < OLDEST) {
            throw new DockerException(
                    DockerException.BAD_REQUEST,
                    ("client version 1.%d is too old. Minimum supported API version is 1.%d,"
                                    + " please upgrade your client to a newer version")
                            .formatted(minor, OLDEST));
        }
        return m.group(3);
    }
}
