package io.queztl.docker.image;

import io.queztl.api.spec.ImageReference;
import io.queztl.base.json.Json;
import io.queztl.base.json.JsonObject;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.http.HttpExchange;
import io.queztl.guests.registry.RegistryLogin;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Registry logins that a client sends with a request: one that names no registry and is for the
 * addressed one, or one for each registry. They take precedence over the user's stored logins.
 */
public record ClientLogins(@Nullable RegistryLogin one, Map<String, RegistryLogin> all) {
    /** Those of a client that has sent none. */
    public static final ClientLogins NONE = new ClientLogins(null, Map.of());

    /** Reads the logins from a request's headers. */
    public static ClientLogins of(HttpExchange exchange) throws DockerException {
        Map<String, RegistryLogin> all = new LinkedHashMap<>();
        JsonObject many = header(exchange, "X-Registry-Config");
        for (String registry : many.members().keySet()) {
            RegistryLogin login = login(many.object(registry));
            if (login != null) {
                all.put(RegistryLogin.registry(registry), login);
            }
        }
        JsonObject single = header(exchange, "X-Registry-Auth");
        RegistryLogin login = login(single);
        String server =
                RegistryLogin.registry(single.text("serveraddress")).replaceFirst("/.*", "");
        if (login != null && !server.isEmpty()) {
            all.put(server, login);
        }
        return new ClientLogins(server.isEmpty() ? login : null, all);
    }

    private static @Nullable RegistryLogin login(JsonObject fields) {
        String user = fields.text("username");
        String token = fields.text("identitytoken");
        return user.isEmpty() && token.isEmpty()
                ? null
                : RegistryLogin.of(user, fields.text("password"), token);
    }

    /** A JSON object in either of the two alphabets of Base64. */
    private static JsonObject header(HttpExchange exchange, String name) throws DockerException {
        String header = exchange.header(name.toLowerCase(Locale.ROOT));
        try {
            byte[] text = Base64.getUrlDecoder().decode(header.replace('+', '-').replace('/', '_'));
            return JsonObject.of(
                    text.length == 0 ? null : Json.parse(new String(text, StandardCharsets.UTF_8)));
        } catch (IllegalArgumentException | Json.SyntaxException e) {
            throw new DockerException(
                    DockerException.BAD_REQUEST,
                    "invalid header " + name + ": expected JSON in Base64.");
        }
    }

    /** The login for an image; null to use the user's stored login. */
    public @Nullable RegistryLogin of(ImageReference image) {
        return one == null ? all.get(image.registry()) : one;
    }
}
