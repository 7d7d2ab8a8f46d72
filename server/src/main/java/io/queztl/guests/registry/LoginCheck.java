package io.queztl.guests.registry;

import io.queztl.api.spec.ImageReference;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;

/**
 * Asks a registry whether it knows somebody (OCI distribution specification, "Determining
 * Support").
 */
public final class LoginCheck {
    /** A token is for a repository; this one need not exist. */
    private static final String ANY = "library/none";

    private LoginCheck() {}

    /**
     * Asks.
     *
     * @param registry its name, or its address as older tools write it
     * @param home of the node, for proxies
     * @return false if it does not
     * @throws CommandException if it does not say
     */
    public static boolean isKnown(String registry, RegistryLogin login, Home home) {
        String name = RegistryLogin.registry(registry);
        ImageReference image = ImageReference.parse(name + "/" + ANY);
        URI base = Registry.place(image);
        try (RegistryClient client = new RegistryClient(home, RetryPolicy.USUAL, line -> {})) {
            RegistryAccess access = new RegistryAccess(image, base, "pull", client, home, login);
            URI uri = base.resolve("/v2/");
            HttpResponse<InputStream> answer = client.send(client.request(uri).build());
            if (answer.statusCode() == 401) {
                RegistryClient.close(answer);
                try {
                    access.authorize(answer);
                } catch (RegistryAccess.UnknownUserException e) {
                    return false;
                }
                HttpRequest.Builder again = client.request(uri);
                String who = access.authorization();
                answer =
                        client.send(
                                (who == null ? again : again.header("Authorization", who)).build());
            }
            if (answer.statusCode() / 100 == 2) {
                RegistryClient.close(answer);
                return true;
            }
            if (answer.statusCode() == 401 || answer.statusCode() == 403) {
                RegistryClient.close(answer);
                return false;
            }
            throw client.refusal(answer, name);
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.BAD_IMAGE,
                    "the registry %s does not say whether it knows this login: %s."
                            .formatted(name, ImageErrors.reason(e)),
                    e);
        }
    }
}
