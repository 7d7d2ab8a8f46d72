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
 * Checks credentials against a registry (OCI distribution specification, "Determining Support").
 */
public final class LoginCheck {
    /** A token is for a repository; this one need not exist. */
    private static final String ANY = "library/none";

    private LoginCheck() {}

    /**
     * Checks a login.
     *
     * @param registry its name, or its URL as older tools write it
     * @return false if the registry rejects the login
     * @throws CommandException if the registry gives no clear answer
     */
    public static boolean isKnown(String registry, RegistryLogin login, Home home) {
        String name = RegistryLogin.registry(registry);
        ImageReference image = ImageReference.parse(name + "/" + ANY);
        URI base = Registry.baseUri(image);
        try (RegistryClient client = new RegistryClient(home, RetryPolicy.DEFAULT, line -> {})) {
            RegistryAccess access = new RegistryAccess(image, base, "pull", client, home, login);
            URI uri = base.resolve("/v2/");
            HttpResponse<InputStream> response = client.send(client.request(uri).build());
            if (response.statusCode() == 401) {
                RegistryClient.close(response);
                try {
                    access.authorize(response);
                } catch (RegistryAccess.UnknownUserException e) {
                    return false;
                }
                HttpRequest.Builder again = client.request(uri);
                String authorization = access.authorization();
                response =
                        client.send(
                                (authorization == null
                                                ? again
                                                : again.header("Authorization", authorization))
                                        .build());
            }
            if (response.statusCode() / 100 == 2) {
                RegistryClient.close(response);
                return true;
            }
            if (response.statusCode() == 401 || response.statusCode() == 403) {
                RegistryClient.close(response);
                return false;
            }
            throw client.refusal(response, name);
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.BAD_IMAGE,
                    "cannot check the login with registry %s: %s."
                            .formatted(name, ImageErrors.reason(e)),
                    e);
        }
    }
}
