package io.queztl.docker.build;

import io.queztl.api.spec.ImageReference;
import io.queztl.guests.registry.RegistryLogin;
import java.io.IOException;
import java.nio.channels.SocketChannel;
import org.jspecify.annotations.Nullable;

/**
 * What a build asks its client for, apart from files. A client without a session has only logins.
 */
@FunctionalInterface
public interface BuildClient {
    /** The login for an image; null to use the user's stored login. */
    @Nullable RegistryLogin login(ImageReference image) throws IOException;

    /** The value of {@code --secret}; null if the client has none with this id. */
    default byte @Nullable [] secret(String id) throws IOException {
        return null;
    }

    /** Whether {@code --ssh} names an agent with this id. */
    default boolean hasAgent(String id) throws IOException {
        return false;
    }

    /** Carries a connection to such an agent until either side has ended it. */
    default void forwardAgent(String id, SocketChannel connection) throws IOException {
        connection.close();
    }
}
