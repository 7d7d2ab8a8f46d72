package io.queztl.guests.registry;

import io.queztl.base.Secret;
import io.queztl.base.json.JsonObject;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.net.URLEncoder;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The access to one repository of one server. It knows only that server's login, and gives it only
 * to that server and to the token server that it names.
 */
final class Authorization {
    private static final Pattern PARAMETER = Pattern.compile("([a-z_]+)=\"([^\"]*)\"");
    private static final int MAX_DOCUMENT_BYTES = 4 << 20;

    /** The token server rejected the login. */
    static final class UnknownUserException extends IOException {
        private static final long serialVersionUID = 1L;

        private final transient Authorization refused;

        private UnknownUserException(Authorization refused, IOException cause) {
            super(cause.getMessage() + refused.trouble(), cause);
            this.refused = refused;
        }

        Authorization refused() {
            return refused;
        }
    }

    /**
     * What is to be accessed.
     *
     * @param registry the server's name, as in {@code docker login}
     * @param actions {@code pull} or {@code pull,push}
     */
    record Scope(String registry, String repository, String actions) {}

    private final URI server;
    private final Scope scope;
    private final RegistryLogin credentials;
    private final RegistryClient client;
    private final Consumer<String> progress;
    private final AtomicBoolean warned = new AtomicBoolean();
    private volatile List<String> challenges = List.of();
    private volatile @Nullable Secret header;

    Authorization(
            URI server,
            Scope scope,
            RegistryLogin credentials,
            RegistryClient client,
            Consumer<String> progress) {
        this.server = server;
        this.scope = scope;
        this.credentials = credentials;
        this.client = client;
        this.progress = progress;
    }

    Scope scope() {
        return scope;
    }

    /** The client for all requests that carry these credentials. */
    RegistryClient client() {
        return client;
    }

    /** Adds the current credentials to a request for the server. */
    void addTo(HttpRequest.Builder request) {
        if (header instanceof Secret value) {
            request.header("Authorization", value.reveal());
        }
    }

    /**
     * Obtains credentials that satisfy the challenges of a response.
     *
     * @param source another repository that must be readable; null for none
     */
    void answer(HttpResponse<?> response, @Nullable String source) throws IOException {
        challenges = response.headers().allValues("WWW-Authenticate");
        obtain(source);
    }

    /** Like {@link #answer}, for the last challenges, if there were any. */
    void renew(@Nullable String source) throws IOException {
        if (!challenges.isEmpty()) {
            obtain(source);
        }
    }

    private void obtain(@Nullable String source) throws IOException {
        header = Secret.of(authorize(source));
        if (!credentials.trouble().isEmpty() && !warned.getAndSet(true)) {
            progress.accept(
                    "warning: using %s %s, because %s"
                            .formatted(
                                    scope.registry,
                                    credentials.isEmpty() ? "anonymously" : "with another login",
                                    credentials.trouble()));
        }
    }

    /**
     * Computes the header for the current challenges (RFC 9110, 11.6.1; the distribution project's
     * token pages).
     */
    private String authorize(@Nullable String source) throws IOException {
        if (!credentials.bearer().isEmpty()) {
            return bearer(credentials.bearer().reveal(), "the stored registry token is invalid");
        }
        String bearer = "";
        boolean basic = false;
        for (String challenge : challenges) {
            basic |= challenge.toLowerCase(Locale.ROOT).startsWith("basic");
            if (challenge.toLowerCase(Locale.ROOT).startsWith("bearer ")) {
                bearer = challenge;
            }
        }
        if (bearer.isEmpty() && basic && !credentials.basic().isEmpty()) {
            return "Basic " + credentials.basic().reveal();
        }
        String realm = "";
        String service = "";
        String requested = "repository:" + scope.repository + ":" + scope.actions;
        Matcher m = PARAMETER.matcher(bearer);
        while (m.find()) {
            switch (m.group(1)) {
                case "realm" -> realm = m.group(2);
                case "service" -> service = m.group(2);
                case "scope" -> {
                    // A read-only scope is useless for a push.
                    if (m.group(2).contains("push") || !scope.actions.contains("push")) {
                        requested = m.group(2);
                    }
                }
                default -> {
                    // Irrelevant for the token.
                }
            }
        }
        if (realm.isEmpty()) {
            throw new IOException(
                    ("the registry requires a login; run 'docker login %s', whose credentials"
                                    + " Queztl reads%s")
                            .formatted(scope.registry, trouble()));
        }
        Set<String> scopes = new LinkedHashSet<>(List.of(requested.split(" ")));
        if (source != null) {
            scopes.add("repository:" + source + ":pull");
        }
        // A GET repeats the parameter; OAuth's form has one list with spaces.
        String separator = credentials.identityToken().isEmpty() ? "&scope=" : "+";
        String all =
                scopes.stream().map(Authorization::encoded).collect(Collectors.joining(separator));
        return token(realm, "service=" + encoded(service) + "&scope=" + all);
    }

    /** Returns what is wrong with the login, to be appended to an error message. */
    String trouble() {
        return credentials.trouble().isEmpty() ? "" : " (" + credentials.trouble() + ")";
    }

    private static String encoded(String text) {
        return URLEncoder.encode(text, StandardCharsets.UTF_8);
    }

    private String token(String realm, String query) throws IOException {
        HttpResponse<InputStream> response = askForToken(realm, query);
        if (response.statusCode() != 200) {
            boolean unknown = response.statusCode() == 401 || response.statusCode() == 403;
            IOException refusal = client.refusal(response, scope.registry);
            if (unknown) {
                throw new UnknownUserException(this, refusal);
            }
            throw credentials.trouble().isEmpty() || refusal instanceof TransientException
                    ? refusal
                    : new IOException(refusal.getMessage() + trouble(), refusal);
        }
        try (InputStream in = client.body(response)) {
            JsonObject json = JsonObject.parseDocument(in.readNBytes(MAX_DOCUMENT_BYTES));
            String token = json.text("token");
            if (token.isEmpty()) {
                token = json.text("access_token");
            }
            return bearer(token, "the registry returned no token");
        }
    }

    /** Java's message about an invalid header would quote the token. */
    private static String bearer(String token, String otherwise) throws IOException {
        if (!token.matches("[!-~]+")) {
            throw new IOException(otherwise);
        }
        return "Bearer " + token;
    }

    /** Follows the token server's redirects; other servers do not get the login. */
    private HttpResponse<InputStream> askForToken(String realm, String query) throws IOException {
        boolean oauth = !credentials.identityToken().isEmpty();
        String location = oauth ? realm : realm + (realm.indexOf('?') < 0 ? "?" : "&") + query;
        URI first = RegistryClient.redirect(server, location, 0);
        URI uri = first;
        for (int redirects = 0; ; redirects++) {
            HttpRequest.Builder request = client.request(uri).header("Accept", "application/json");
            if (oauth) {
                // OAuth 2 (RFC 6749, 6): the identity token is a refresh token.
                String form =
                        query
                                + "&client_id=queztl&grant_type=refresh_token&refresh_token="
                                + encoded(credentials.identityToken().reveal());
                request.header("Content-Type", "application/x-www-form-urlencoded")
                        .POST(HttpRequest.BodyPublishers.ofString(form));
            } else if (!credentials.basic().isEmpty() && RegistryClient.isSameServer(first, uri)) {
                request.header("Authorization", "Basic " + credentials.basic().reveal());
            }
            HttpResponse<InputStream> response = client.send(request.build());
            URI next = RegistryClient.target(response, redirects);
            if (next == null || oauth && !RegistryClient.isSameServer(first, next)) {
                return response;
            }
            uri = next;
            RegistryClient.close(response);
        }
    }
}
