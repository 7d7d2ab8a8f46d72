package io.queztl.guests.registry;

import io.queztl.api.spec.ImageReference;
import io.queztl.api.spec.JsonDocument;
import io.queztl.base.files.Home;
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

/** Who asks a registry for a repository, as the registry wants to hear it. */
final class RegistryAccess {
    private static final Pattern PARAMETER = Pattern.compile("([a-z_]+)=\"([^\"]*)\"");
    private static final int MAX_DOCUMENT_BYTES = 4 << 20;

    /** Whoever gives tokens gives none for this login. */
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
     * @param base where the registry is
     * @param actions what is to be done there, as scopes have it: {@code pull}, {@code pull,push}
     * @param home of the node, for where the user's logins are
     * @param login null for one of those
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

    /** The header of that name; null as long as nobody wants one. */
    @Nullable String authorization() {
        return authorization;
    }

    /** Has the header be what an answer with status 401 asks for. */
    void authorize(HttpResponse<?> answer) throws IOException {
        challenges = answer.headers().allValues("WWW-Authenticate");
        authorization = authorize();
    }

    /**
     * Has the token cover reading another repository too, as a mount needs it. A registry does not
     * ask for that scope: it just does not mount.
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

    /** What a challenge asks for (RFC 9110, 11.6.1; the distribution project's token pages). */
    private String authorize() throws IOException {
        RegistryLogin who = login();
        if (!who.bearer().isEmpty()) {
            return "Bearer " + who.bearer();
        }
        String bearer = "";
        boolean basic = false;
        for (String challenge : challenges) {
            basic |= challenge.toLowerCase(Locale.ROOT).startsWith("basic");
            if (challenge.toLowerCase(Locale.ROOT).startsWith("bearer ")) {
                bearer = challenge;
            }
        }
        if (bearer.isEmpty() && basic && who.basic() != null) {
            return "Basic " + who.basic();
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
                    // One for reading is no use to who is going to write.
                    if (m.group(2).contains("push") || !actions.contains("push")) {
                        scope = m.group(2);
                    }
                }
                default -> {
                    // Nothing that a token depends on.
                }
            }
        }
        if (realm.isEmpty()) {
            throw new IOException(
                    "the registry wants a login; 'docker login %s' leaves one that is read%s"
                            .formatted(image.registry(), trouble(who)));
        }
        Set<String> scopes = new LinkedHashSet<>(List.of(scope.split(" ")));
        if (source != null) {
            scopes.add("repository:" + source + ":pull");
        }
        // A GET repeats the parameter; OAuth's form has one list with spaces.
        String separator = who.identityToken().isEmpty() ? "&scope=" : "+";
        String all =
                scopes.stream().map(RegistryAccess::encoded).collect(Collectors.joining(separator));
        return token(realm, "service=" + encoded(service) + "&scope=" + all, who);
    }

    private static String trouble(RegistryLogin who) {
        return who.trouble().isEmpty() ? "" : " (" + who.trouble() + ")";
    }

    private static String encoded(String text) {
        return URLEncoder.encode(text, StandardCharsets.UTF_8);
    }

    private String token(String realm, String query, RegistryLogin who) throws IOException {
        HttpRequest.Builder request;
        if (who.identityToken().isEmpty()) {
            String all = realm + (realm.indexOf('?') < 0 ? "?" : "&") + query;
            request = client.request(RegistryClient.redirect(base, all, 0));
            if (who.basic() != null) {
                request.header("Authorization", "Basic " + who.basic());
            }
        } else {
            // OAuth 2 (RFC 6749, 6): an identity token is what a new token is given for.
            String form =
                    query
                            + "&client_id=queztl&grant_type=refresh_token&refresh_token="
                            + encoded(who.identityToken());
            request =
                    client.request(RegistryClient.redirect(base, realm, 0))
                            .header("Content-Type", "application/x-www-form-urlencoded")
                            .POST(HttpRequest.BodyPublishers.ofString(form));
        }
        HttpResponse<InputStream> answer =
                client.send(request.header("Accept", "application/json").build());
        if (answer.statusCode() != 200) {
            boolean unknown = answer.statusCode() == 401 || answer.statusCode() == 403;
            IOException refusal = client.refusal(answer, image.registry());
            if (unknown) {
                throw new UnknownUserException(refusal.getMessage() + trouble(who), refusal);
            }
            throw who.trouble().isEmpty() || refusal instanceof TransientException
                    ? refusal
                    : new IOException(refusal.getMessage() + trouble(who), refusal);
        }
        try (InputStream in = client.body(answer)) {
            JsonDocument json = JsonDocument.parse(in.readNBytes(MAX_DOCUMENT_BYTES));
            String token = json.get("token").text();
            if (token.isEmpty()) {
                token = json.get("access_token").text();
            }
            if (!token.matches("[!-~]+")) {
                throw new IOException("the registry gives no token");
            }
            return "Bearer " + token;
        }
    }
}
