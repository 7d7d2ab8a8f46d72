package io.queztl.guests.registry;

import io.queztl.api.spec.ImageReference;
import io.queztl.base.files.Home;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Sends the requests for a repository, and follows their redirects. Each server on the way that
 * demands authentication gets an {@link Authorization} of its own, so no login or token of one
 * server reaches another.
 */
final class RegistryAccess implements AutoCloseable {
    /** A path of the distribution API, with its repository. */
    private static final Pattern API = Pattern.compile(".*?/v2/(.+)/(?:manifests|blobs)/.*");

    /** The key of the registry's own authorization. */
    private static final String OWN = "";

    private final ImageReference image;
    private volatile URI base;

    /** The base with the other scheme, while it is unknown whether the registry has TLS. */
    private volatile @Nullable URI alternative;

    private final String actions;
    private final RegistryClient client;
    private final Home home;
    private final WebSettings settings;
    private final RetryPolicy retryPolicy;
    private final Consumer<String> progress;
    private final @Nullable RegistryLogin login;

    /** Those of the servers that have sent a challenge, by {@link #key}. */
    private final Map<String, Authorization> authorizations = new ConcurrentHashMap<>();

    private volatile @Nullable String source;

    /** Makes a request, as often as needed. */
    interface Request {
        HttpRequest.Builder complete(HttpRequest.Builder request) throws IOException;
    }

    /**
     * @param mirror the base URI of a mirror, whose name {@code image} has; null for a registry
     * @param actions the scope's actions: {@code pull} or {@code pull,push}
     * @param login for the registry itself; null for the user's stored login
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
        this.retryPolicy = retryPolicy;
        this.progress = progress;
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

    /** Whether a URI leads to the registry itself. */
    boolean isOwn(URI uri) {
        return RegistryClient.isSameServer(base, uri);
    }

    /** Whether a URI is that of a manifest, a blob or an upload in any registry. */
    static boolean isApi(URI uri) {
        return API.matcher(uri.getPath()).matches();
    }

    /**
     * Sends a request, and follows its redirects.
     *
     * @param uri a path in the registry, or a URL of any server
     * @param sent see {@link RegistryClient#send(HttpRequest, LongSupplier)}
     */
    HttpResponse<InputStream> send(URI uri, LongSupplier sent, Request request) throws IOException {
        return send(uri, sent, _ -> true, request);
    }

    /** Sends a request, and returns the first redirect whose target {@code follows} rejects. */
    HttpResponse<InputStream> send(
            URI uri, LongSupplier sent, Predicate<URI> follows, Request request)
            throws IOException {
        HttpResponse<InputStream> response = sendAuthorized(uri, sent, request);
        for (int redirects = 0; ; redirects++) {
            URI next = RegistryClient.target(response, redirects);
            if (next == null || !follows.test(next)) {
                return response;
            }
            RegistryClient.close(response);
            response = sendAuthorized(next, sent, request);
        }
    }

    /** Sends a request, and repeats it with credentials if its server asks for them. */
    private HttpResponse<InputStream> sendAuthorized(URI uri, LongSupplier sent, Request request)
            throws IOException {
        URI other = alternative;
        HttpResponse<InputStream> response =
                other == null ? sendOnce(base, uri, sent, request) : sendFirst(other, uri, request);
        if (response.statusCode() == 401) {
            RegistryClient.close(response);
            authorization(response.uri()).answer(response, source);
            response = sendOnce(base, uri, sent, request);
        }
        return response;
    }

    private String key(URI uri) {
        return isOwn(uri) ? OWN : uri.getScheme() + "://" + name(uri) + "/" + repository(uri);
    }

    /** Returns the name under which a server's login is stored. */
    static String name(URI uri) {
        int usual = uri.getScheme().equals("https") ? 443 : 80;
        int port = RegistryClient.port(uri);
        return RegistryLogin.registry(
                uri.getHost().toLowerCase(Locale.ROOT) + (port == usual ? "" : ":" + port));
    }

    /** Another server may have the repository under another name. */
    private String repository(URI uri) {
        Matcher path = API.matcher(uri.getPath());
        return path.matches() ? path.group(1) : image.repository();
    }

    private synchronized Authorization authorization(URI uri) throws IOException {
        Authorization known = authorizations.get(key(uri));
        if (known == null) {
            known = isOwn(uri) ? ofRegistry() : ofAnotherServer(uri);
            authorizations.put(key(uri), known);
        }
        return known;
    }

    private Authorization ofRegistry() {
        RegistryLogin used = login;
        if (used == null || !used.trouble().isEmpty()) {
            RegistryLogin stored = RegistryLogin.stored(image.registry(), image.repository(), home);
            used = used == null ? stored : used.orElse(stored);
        }
        Authorization.Scope scope =
                new Authorization.Scope(image.registry(), image.repository(), actions);
        return new Authorization(base, scope, used, client, progress);
    }

    /** The registry has chosen this URI, so the user's login for its server needs protection. */
    private Authorization ofAnotherServer(URI uri) throws IOException {
        String name = name(uri);
        String repository = repository(uri);
        if (actions.contains("push") && !("/" + repository).endsWith("/" + image.repository())) {
            throw new IOException(
                    "the registry redirects to another repository, %s/%s; push to that name"
                            .formatted(name, repository.replaceAll("[^!-~]", "?")));
        }
        boolean allowed =
                uri.getScheme().equals("https")
                        || Registry.isLoopback(uri.getHost())
                        || settings.docker().isInsecure(uri);
        RegistryLogin used =
                allowed ? RegistryLogin.stored(name, repository, home) : RegistryLogin.NONE;
        // The registry's certificate authorities do not vouch for a server that receives a login.
        RegistryClient sender =
                used.isEmpty() ? client : new RegistryClient(settings, uri, retryPolicy, progress);
        return new Authorization(
                uri, new Authorization.Scope(name, repository, actions), used, sender, progress);
    }

    /** Returns the authorization that a response's request had; null if it had none. */
    @Nullable Authorization authorizationOf(HttpResponse<?> response) {
        return authorizations.get(key(response.uri()));
    }

    /** Like {@link RegistryClient#refusal}, but names the login that the request was sent with. */
    IOException refusal(HttpResponse<InputStream> response) {
        if (!(authorizationOf(response) instanceof Authorization used)) {
            return client.refusal(response, image.registry());
        }
        IOException refusal = client.refusal(response, used.scope().registry());
        return refusal instanceof NoSuchImageException
                ? new NoSuchImageException(refusal.getMessage() + used.trouble())
                : refusal;
    }

    private HttpResponse<InputStream> sendOnce(URI to, URI uri, LongSupplier sent, Request request)
            throws IOException {
        URI whole = uri.isAbsolute() ? uri : URI.create(to + uri.toString());
        Authorization authorization = authorizations.get(key(whole));
        RegistryClient sender = authorization == null ? client : authorization.client();
        HttpRequest.Builder builder = request.complete(sender.request(whole));
        if (authorization != null) {
            authorization.addTo(builder);
        }
        try {
            return sender.send(builder.build(), sent);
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
            for (Authorization each : authorizations.values()) {
                each.renew(repository);
            }
        }
    }

    @Override
    public void close() {
        authorizations.values().stream()
                .map(Authorization::client)
                .filter(each -> !each.equals(client))
                .forEach(each -> each.close());
        client.close();
    }
}
