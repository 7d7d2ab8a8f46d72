package io.queztl.docker.build;

import io.queztl.api.spec.ImageReference;
import io.queztl.guests.registry.RegistryLogin;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** What a build asks its client for, apart from files. */
public interface BuildClient {
    /** The login for an image; null to use the user's stored login. */
    @Nullable RegistryLogin login(ImageReference image) throws IOException;

    /** The value of {@code --secret}; null if the client has none with this id. */
    byte @Nullable [] secret(String id) throws IOException;
}
