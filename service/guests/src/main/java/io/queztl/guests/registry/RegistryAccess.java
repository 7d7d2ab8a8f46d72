package io.queztl.guests.registry;

import io.queztl.api.spec.ImageReference;
import io.queztl.base.files.Home;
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
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Sends the requests for a repository, authenticated in the way that the registry demands. Only the
 * registry receives the credentials, and only the registry can name a token server for them.
 */
final class RegistryAccess implements AutoCloseable {
    private static final Pattern PARAMETER = Pattern.compile("([a-z_]+)=\"([^\"]*)\"");
    private static final int MAX_DOCUMENT_BYTES = 4 << 20;

    /** The token server rejected the login. */
    static final class UnknownUserException extends IOException {
        private static final long serialVersionUID = 1L;

        UnknownUserException(String message, IOException cause) {
            super(message, cause);
        }
    }

    private final ImageReference image;
    private volatile URI base;

    /** The base with the other scheme, while it is unknown whether the registry has TLS. */
    private volatile @Nullable URI alternative;

    private final String actions;
    private final RegistryClient client;
    private final Home home;
    private final WebSettings settings;
    private volatile @Nullable String authorization;
    private volatile List<String> challenges = List.of();
    private volatile @Nullable String source;
    private @Nullable RegistryLogin login;

    /** Makes a request, as often as needed. */
    interface Request {
        HttpRequest.Builder complete(HttpRequest.Builder request) throws IOException;
    }

    /**
     * @param mirror the base URI of a mirror, whose name {@code image} has; null for a registry
     * @param actions the scope's actions: {@code pull} or {@code pull,push}
     * @param login null for the user's stored login
     */
    RegistryAccess(
            ImageReference image,
            @Nullable URI mirror,
            String actions,
            Home home,
            @Nullable RegistryLogin login,
            RetryPolicy retryPolicy,
            Consumer<String> progress)
            throws IOException {
        this.login = login;
        this.image = image;
        this.actions = actions;
        this.home = home;
        settings = new WebSettings(home);
        String host =
                image.registry().equals(Registry.DOCKER_HUB)
                        ? "registry-1.docker.io"
                        : image.registry();
        URI secure = URI.create("https://" + host);
        URI plain = URI.create("http://" + host);
        if (secure.getHost() == null) {
            throw new IOException("'%s' is not a valid host name".formatted(host));
        }
        if (mirror != null) {
            base = mirror;
        } else if (Registry.isLoopback(host)) {
            base = plain;
            alternative = secure;
        } else {
            base = secure;
            alternative = settings.docker().isInsecure(secure) ? plain : null;
        }
        client = new RegistryClient(settings, base, retryPolicy, progress);
    }

    RegistryClient client() {
        return client;
    }

    /** Returns the relative URI of something in the repository. */
    URI uri(String path) {
        return URI.create("/v2/" + image.repository() + "/" + path);
    }

    /**
     * Sends a request, and repeats it with credentials if the registry asks for them.
     *
     * @param uri a path in the registry, or a URL of any server
     * @param sent see {@link RegistryClient#send(HttpRequest, LongSupplier)}
     */
    HttpResponse<InputStream> send(URI uri, LongSupplier sent, Request request) throws IOException {
        URI other = alternative;
        HttpResponse<InputStream> response =
                other == null ? sendOnce(base, uri, sent, request) : sendFirst(other, uri, request);
        if (response.statusCode() == 401 && RegistryClient.isSameServer(base, response.uri())) {
            RegistryClient.close(response);
            challenges = response.headers().allValues("WWW-Authenticate");
            authorization = authorize();
            response = sendOnce(base, uri, sent, request);
        }
        return response;
    }

    private HttpResponse<InputStream> sendOnce(URI to, URI uri, LongSupplier sent, Request request)
            throws IOException {
        URI whole = uri.isAbsolute() ? uri : URI.create(to + uri.toString());
        HttpRequest.Builder builder = request.complete(client.request(whole));
        String credentials = authorization;
        if (credentials != null && RegistryClient.isSameServer(to, whole)) {
            builder.header("Authorization", credentials);
        }
        try {
            return client.send(builder.build(), sent);
        } catch (WebSettings.TlsException e) {
            if (e.isPlainServer() && !uri.isAbsolute()) {
                throw new IOException(
                        "%s does not use TLS; to allow plain HTTP, add it to \"insecure-registries\" in %s"
                                .formatted(image.registry(), settings.docker().file()),
                        e);
            }
            throw e;
        }
    }

    /** Finds the registry's scheme with the first request, which has no credentials. */
    private HttpResponse<InputStream> sendFirst(URI other, URI uri, Request request)
            throws IOException {
        IOException failure = null;
        HttpResponse<InputStream> response = null;
        try {
            response = sendOnce(base, uri, () -> 0, request);
        } catch (IOException e) {
            // A server that is silent, or has answered with TLS, has the right scheme.
            if (e.getCause() instanceof TimeoutException
                    || e instanceof WebSettings.TlsException tls && tls.isAboutCertificate()) {
                throw e;
            }
            failure = e;
        }
        // Servers with TLS answer a plain request with status 400, or close the connection.
        if (response == null || response.statusCode() == 400 && base.getScheme().equals("http")) {
            try {
                HttpResponse<InputStream> second = sendOnce(other, uri, () -> 0, request);
                if (response != null) {
                    RegistryClient.close(response);
                }
                response = second;
                base = other;
            } catch (IOException e) {
                if (e instanceof WebSettings.TlsException tls && tls.isAboutCertificate()) {
                    throw e;
                }
                if (response == null) {
                    throw Objects.requireNonNull(failure);
                }
            }
        }
        alternative = null;
        return response;
    }

    /**
     * Extends the token to reading another repository, as a cross-repository mount needs. A
     * registry does not ask for that scope: it just does not mount.
     *
     * @param repository null for none
     */
    void alsoPull(@Nullable String repository) throws IOException {
        if (!Objects.equals(source, repository)) {
            source = repository;
            if (!challenges.isEmpty()) {
                authorization = authorize();
            }
        }
    }

    private synchronized RegistryLogin login() {
        if (login == null) {
            login = RegistryLogin.of(image, home);
        }
        return login;
    }

    /**
     * Computes the header for the current challenges (RFC 9110, 11.6.1; the distribution project's
     * token pages).
     */
    private String authorize() throws IOException {
        RegistryLogin credentials = login();
        if (!credentials.bearer().isEmpty()) {
            return "Bearer " + credentials.bearer();
        }
        String bearer = "";
        boolean basic = false;
        for (String challenge : challenges) {
            basic |= challenge.toLowerCase(Locale.ROOT).startsWith("basic");
            if (challenge.toLowerCase(Locale.ROOT).startsWith("bearer ")) {
                bearer = challenge;
            }
        }
        if (bearer.isEmpty() && basic && credentials.basic() != null) {
            return "Basic " + credentials.basic();
        }
        String realm = "";
        String service = "";
        String scope = "repository:" + image.repository() + ":" + actions;
        Matcher m = PARAMETER.matcher(bearer);
        while (m.find()) {
            switch (m.group(1)) {
                case "realm" -> realm = m.group(2);
                case "service" -> service = m.group(2);
                case "scope" -> {
                    // A read-only scope is useless for a push.
                    if (m.group(2).contains("push") || !actions.contains("push")) {
                        scope = m.group(2);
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
                            .formatted(image.registry(), trouble(credentials)));
        }
        Set<String> scopes = new LinkedHashSet<>(List.of(scope.split(" ")));
        if (source != null) {
            scopes.add("repository:" + source + ":pull");
        }
        // A GET repeats the parameter; OAuth's form has one list with spaces.
        String separator = credentials.identityToken().isEmpty() ? "&scope=" : "+";
        String all =
                scopes.stream().map(RegistryAccess::encoded).collect(Collectors.joining(separator));
        return token(realm, "service=" + encoded(service) + "&scope=" + all, credentials);
    }

    private static String trouble(RegistryLogin credentials) {
        return credentials.trouble().isEmpty() ? "" : " (" + credentials.trouble() + ")";
    }

    private static String encoded(String text) {
        return URLEncoder.encode(text, StandardCharsets.UTF_8);
    }

    private String token(String realm, String query, RegistryLogin credentials) throws IOException {
        HttpRequest.Builder request;
        if (credentials.identityToken().isEmpty()) {
            String all = realm + (realm.indexOf('?') < 0 ? "?" : "&") + query;
            request = client.request(RegistryClient.redirect(base, all, 0));
            if (credentials.basic() != null) {
                request.header("Authorization", "Basic " + credentials.basic());
            }
        } else {
            // OAuth 2 (RFC 6749, 6): the identity token is a refresh token.
            String form =
                    query
                            + "&client_id=queztl&grant_type=refresh_token&refresh_token="
                            + encoded(credentials.identityToken());
            request =
                    client.request(RegistryClient.redirect(base, realm, 0))
                            .header("Content-Type", "application/x-www-form-urlencoded")
                            .POST(HttpRequest.BodyPublishers.ofString(form));
        }
        HttpResponse<InputStream> response =
                client.send(request.header("Accept", "application/json").build());
        if (response.statusCode() != 200) {
            boolean unknown = response.statusCode() == 401 || response.statusCode() == 403;
            IOException refusal = client.refusal(response, image.registry());
            if (unknown) {
                throw new UnknownUserException(
                        refusal.getMessage() + trouble(credentials), refusal);
            }
            throw credentials.trouble().isEmpty() || refusal instanceof TransientException
                    ? refusal
                    : new IOException(refusal.getMessage() + trouble(credentials), refusal);
        }
        try (InputStream in = client.body(response)) {
            JsonObject json = JsonObject.parseDocument(in.readNBytes(MAX_DOCUMENT_BYTES));
            String token = json.text("token");
            if (token.isEmpty()) {
                token = json.text("access_token");
            }
            if (!token.matches("[!-~]+")) {
                throw new IOException("the registry returned no token");
            }
            return "Bearer " + token;
        }
    }

    @Override
    public void close() {
        client.close();
    }
}
