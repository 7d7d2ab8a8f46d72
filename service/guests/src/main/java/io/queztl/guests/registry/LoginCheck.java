package io.queztl.guests.registry;

import io.queztl.api.spec.ImageReference;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.linux.Reasons;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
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
        try (RegistryAccess access =
                new RegistryAccess(
                        image, null, "pull", home, login, RetryPolicy.DEFAULT, line -> {})) {
            HttpResponse<InputStream> response =
                    access.send(URI.create("/v2/"), () -> 0, access::isOwn, request -> request);
            if (response.statusCode() / 100 == 2) {
                RegistryClient.close(response);
                return true;
            }
            if (response.statusCode() == 401 || response.statusCode() == 403) {
                RegistryClient.close(response);
                return false;
            }
            if (RegistryClient.target(response, 0) instanceof URI other) {
                RegistryClient.close(response);
                throw new IOException(
                        "it redirects to %s; log in to that server instead"
                                .formatted(RegistryAccess.name(other)));
            }
            throw access.refusal(response);
        } catch (Authorization.UnknownUserException e) {
            return false;
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.BAD_IMAGE,
                    "cannot check the login with registry %s: %s."
                            .formatted(name, Reasons.withFile(e)),
                    e);
        }
    }
}
