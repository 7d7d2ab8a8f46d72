package io.queztl.docker.http;

import io.queztl.base.CommandException;
import io.queztl.base.files.CacheFolder;
import io.queztl.docker.request.Failures;
import io.queztl.docker.request.RequestException;
import io.queztl.vmm.config.VmException;
import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Who answers which request. */
public final class Routes {
    private static final Pattern PARAMETER = Pattern.compile("\\{([a-z]+)(\\*?)}");
    private static final Pattern VERSIONED = Pattern.compile("/v([0-9])\\.([0-9]{1,3})(/.*)");
    private static final int OLDEST = 24;

    private final List<Route> routes = new ArrayList<>();

    private Front front = (call, path) -> false;

    /** Who is asked before all others. */
    @FunctionalInterface
    public interface Front {
        /**
         * Answers a request, or leaves it to the others.
         *
         * @param path without the version
         * @return whether it is answered
         */
        boolean answer(HttpExchange call, String path)
                throws DockerException, IOException, InterruptedException;
    }

    /** Answers one kind of request. */
    @FunctionalInterface
    public interface Answer {
        void to(HttpExchange call) throws DockerException, IOException, InterruptedException;
    }

    /**
     * One kind of request.
     *
     * @param path such as {@code /containers/{id}/json}
     * @param refusal why it is not done; null if it is
     * @param options its rows of the {@link OptionTable}
     */
    record Route(
            String method,
            String path,
            Pattern pattern,
            @Nullable String refusal,
            OptionCheck options,
            Answer answer) {}

    /**
     * Adds one.
     *
     * @param path names in braces stand for anything; {@code {name*}} may have slashes
     */
    public void add(String method, String path, Answer answer) {
        add(method, path, null, answer);
    }

    /**
     * Adds one that Docker has, and this engine has not.
     *
     * @param sentence why, and what to do instead
     */
    public void refuse(String method, String path, String sentence) {
        add(
                method,
                path,
                sentence,
                call -> {
                    throw new DockerException(DockerException.UNKNOWN_HERE, sentence);
                });
    }

    private void add(String method, String path, @Nullable String refusal, Answer answer) {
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

    /** Has somebody asked before all others. */
    public void first(Front asked) {
        front = asked;
    }

    /** All of them, in order. */
    List<Route> all() {
        return List.copyOf(routes);
    }

    /** Answers a request, whatever it is. */
    public void answer(HttpExchange call) throws IOException, InterruptedException {
        DockerException refusal;
        Throwable bug = null;
        try {
            String path = path(call.path());
            if (!front.answer(call, path)) {
                find(call, path).to(call);
            }
            return;
        } catch (DockerException e) {
            refusal = e;
        } catch (CommandException e) {
            refusal = DockerException.of(e);
        } catch (VmException e) {
            refusal = new DockerException(DockerException.BAD, String.valueOf(e.getMessage()));
        } catch (RequestException e) {
            if (call.answered()) {
                throw e;
            }
            call.refuse(e);
            return;
        } catch (RuntimeException | StackOverflowError | OutOfMemoryError e) {
            bug = e;
            refusal = new DockerException(DockerException.FAILED, Failures.bug(e));
        } catch (IOException e) {
            if (call.answered() && !(e instanceof FileSystemException)) {
                throw e; // the client has left
            }
            refusal =
                    new DockerException(
                            DockerException.FAILED,
                            "this host fails at it: %s.".formatted(reason(e)));
        }
        if (refusal.status() == DockerException.FAILED) {
            Failures.log(call.method() + " " + call.path(), refusal.getMessage(), bug);
        }
        if (call.answered()) {
            // Half an answer must not look like a whole one.
            throw new IOException(refusal);
        }
        call.json(refusal.status(), Map.of("message", Failures.shortened(refusal.getMessage())));
    }

    private static String reason(IOException e) {
        return e instanceof FileSystemException f
                ? "%s: %s"
                        .formatted(
                                f.getFile(),
                                f instanceof NoSuchFileException
                                        ? "no such file"
                                        : CacheFolder.reason(f))
                : CacheFolder.reason(e);
    }

    private Answer find(HttpExchange call, String path) throws DockerException, IOException {
        for (Route route : routes) {
            Matcher found = route.pattern().matcher(path);
            boolean head = call.method().equals("HEAD") && path.equals("/_ping");
            if (found.matches() && (route.method().equals(call.method()) || head)) {
                Map<String, String> names = new LinkedHashMap<>();
                for (String name : found.namedGroups().keySet()) {
                    names.put(name, Objects.requireNonNull(found.group(name)));
                }
                call.names(names);
                if (route.refusal() == null) {
                    call.check(route.options());
                }
                return route.answer();
            }
        }
        throw new DockerException(DockerException.MISSING, "page not found");
    }

    /** Without the version, which must be one that is spoken. */
    private static String path(String path) throws DockerException {
        Matcher m = VERSIONED.matcher(path);
        if (!m.matches()) {
            return path;
        }
        int minor = Integer.parseInt(m.group(2));
        int newest = Integer.parseInt(HttpExchange.VERSION.substring(2));
        if (!m.group(1).equals("1") || minor > newest) {
            throw new DockerException(
                    DockerException.BAD,
                    "client version %s.%s is too new. Maximum supported API version is %s"
                            .formatted(m.group(1), m.group(2), HttpExchange.VERSION));
        }
        if (minor < OLDEST) {
            throw new DockerException(
                    DockerException.BAD,
                    ("client version 1.%d is too old. Minimum supported API version is 1.%d,"
                                    + " please upgrade your client to a newer version")
                            .formatted(minor, OLDEST));
        }
        return m.group(3);
    }
}
