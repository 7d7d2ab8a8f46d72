package io.queztl.docker.image;

import io.queztl.api.spec.ImageReference;
import io.queztl.base.CommandException;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.json.JsonObject;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.http.HttpExchange;
import io.queztl.docker.http.JsonLines;
import io.queztl.docker.http.Routes;
import io.queztl.guests.oci.ImagePush;
import io.queztl.guests.registry.LoginCheck;
import io.queztl.guests.registry.RegistryLogin;
import java.io.Closeable;
import java.io.IOException;
import java.io.OutputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** {@code /images/NAME/push} and {@code /auth}. */
public final class PushRoutes {
    private final StoredImages images;

    private PushRoutes(StoredImages images) {
        this.images = images;
    }

    public static void addTo(Routes routes, StoredImages images) {
        PushRoutes all = new PushRoutes(images);
        routes.add("POST", "/images/{name*}/push", all::push);
        routes.add("POST", "/auth", all::auth);
    }

    /** Checks a login with its registry; the client stores the login itself. */
    private void auth(HttpExchange exchange) throws DockerException, IOException {
        JsonObject login = new JsonObject(exchange.json());
        String registry = login.text("serveraddress");
        boolean known =
                LoginCheck.isKnown(
                        registry.isEmpty() ? "docker.io" : registry,
                        RegistryLogin.of(
                                login.text("username"),
                                login.text("password"),
                                login.text("identitytoken")),
                        images.home());
        if (!known) {
            throw new DockerException(
                    DockerException.UNAUTHORIZED, "unauthorized: incorrect username or password");
        }
        exchange.json(200, Map.of("Status", "Login Succeeded", "IdentityToken", ""));
    }

    private void push(HttpExchange exchange) throws DockerException, IOException {
        ImageReference name = StoredImages.reference(exchange.name("name"), exchange.query("tag"));
        RegistryLogin login = ClientLogins.of(exchange).of(name);
        String repository = name.registry() + "/" + name.repository();
        // A name without a tag means all tags.
        boolean tagged =
                !exchange.query("tag").isEmpty() || exchange.name("name").matches(".*:[^:/]*");
        String tag = tagged ? String.valueOf(name.tag()) : "";
        try (OutputStream out = exchange.stream("application/json");
                Closeable _ = exchange.interruptOnDisconnect()) {
            sendStatus(out, "The push refers to repository [%s]".formatted(repository));
            ImagePush push =
                    new ImagePush(
                                    CacheFolder.of(images.home()),
                                    images.home(),
                                    line -> ImageRoutes.send(out, line))
                            .as(login);
            try {
                for (ImageReference each : requested(repository, tag)) {
                    push(push, each, out);
                }
            } catch (CommandException | DockerException e) {
                JsonLines.write(out, DockerException.streamError(e));
            }
        }
    }

    /** The image with a tag, or all images of a repository if the tag is empty. */
    private List<ImageReference> requested(String repository, String tag)
            throws DockerException, IOException {
        List<ImageReference> requested = new ArrayList<>();
        for (StoredImages.Stored image : images.list()) {
            for (String each : image.names()) {
                ImageReference name = ImageReference.parse(each);
                boolean same = (name.registry() + "/" + name.repository()).equals(repository);
                if (same && name.tag() != null && (tag.isEmpty() || tag.equals(name.tag()))) {
                    requested.add(name);
                }
            }
        }
        if (requested.isEmpty()) {
            throw new DockerException(
                    DockerException.NOT_FOUND,
                    "An image does not exist locally with the tag: %s"
                            .formatted(StoredImages.familiar(repository)));
        }
        return requested;
    }

    private void push(ImagePush push, ImageReference name, OutputStream out)
            throws DockerException, IOException {
        ImagePush.Pushed pushed =
                push.push(images.get(name.toString()).image(), name, new LayerLines(out));
        images.report("push", StoredImages.familiar(name.toString()), name.toString());
        sendStatus(
                out,
                "%s: digest: %s size: %d".formatted(name.tag(), pushed.digest(), pushed.size()));
        JsonLines.write(
                out,
                Map.of(
                        "progressDetail",
                        Map.of(),
                        "aux",
                        Map.of(
                                "Tag",
                                String.valueOf(name.tag()),
                                "Digest",
                                pushed.digest(),
                                "Size",
                                pushed.size())));
    }

    private static void sendStatus(OutputStream out, String status) throws IOException {
        JsonLines.write(out, Map.of("status", status));
    }
}
