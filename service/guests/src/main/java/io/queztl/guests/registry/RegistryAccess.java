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
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Authenticates requests for a repository in the way that the registry demands. */
final class RegistryAccess {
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
    private final URI base;
    private final String actions;
    private final RegistryClient client;
    private final Home home;
    private volatile @Nullable String authorization;
    private volatile List<String> challenges = List.of();
    private volatile @Nullable String source;
    private @Nullable RegistryLogin login;

    /**
     * @param base the registry's base URI
     * @param actions the scope's actions: {@code pull} or {@code pull,push}
     * @param login null for the user's stored login
     */
    RegistryAccess(
            ImageReference image,
            URI base,
            String actions,
            RegistryClient client,
            Home home,
            @Nullable RegistryLogin login) {
        this.login = login;
        this.image = image;
        this.base = base;
        this.actions = actions;
        this.client = client;
        this.home = home;
    }

    /** Returns the {@code Authorization} header; null until the registry demands one. */
    @Nullable String authorization() {
        return authorization;
    }

    /** Answers the challenge of a response with status 401. */
    void authorize(HttpResponse<?> response) throws IOException {
        challenges = response.headers().allValues("WWW-Authenticate");
        authorization = authorize();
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
}
