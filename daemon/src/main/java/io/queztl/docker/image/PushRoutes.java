package io.queztl.docker.image;

import io.queztl.api.spec.ImageReference;
import io.queztl.base.CommandException;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.docker.container.Containers;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.http.Fields;
import io.queztl.docker.http.HttpExchange;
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

/** {@code /images/NAME/push}, and {@code /auth} for those who may. */
public final class PushRoutes {
    private final StoredImages images;

    private PushRoutes(StoredImages images) {
        this.images = images;
    }

    public static void addTo(Routes routes, Containers containers) {
        routes.add("POST", "/images/{name*}/push", new PushRoutes(containers.images())::push);
        routes.add("POST", "/auth", PushRoutes::auth);
    }

    /** Whether a registry knows somebody; the client keeps the login itself. */
    private static void auth(HttpExchange call) throws DockerException, IOException {
        Fields login = new Fields(call.json());
        String registry = login.text("serveraddress");
        boolean known =
                LoginCheck.isKnown(
                        registry.isEmpty() ? "docker.io" : registry,
                        RegistryLogin.of(
                                login.text("username"),
                                login.text("password"),
                                login.text("identitytoken")),
                        Home.current());
        if (!known) {
            throw new DockerException(
                    DockerException.UNAUTHORIZED, "unauthorized: incorrect username or password");
        }
        call.json(200, Map.of("Status", "Login Succeeded", "IdentityToken", ""));
    }

    private void push(HttpExchange call) throws DockerException, IOException {
        ImageReference name = StoredImages.reference(call.name("name"), call.query("tag"));
        ImagePush push =
                new ImagePush(CacheFolder.of(Home.current()), Home.current(), line -> {})
                        .as(ClientLogins.of(call).of(name));
        String repository = name.registry() + "/" + name.repository();
        // Of a name without a tag all are meant.
        boolean tagged = !call.query("tag").isEmpty() || call.name("name").matches(".*:[^:/]*");
        String tag = tagged ? String.valueOf(name.tag()) : "";
        try (OutputStream out = call.stream("application/json");
                Closeable _ = call.interruptedWhenLeft()) {
            say(out, "The push refers to repository [%s]".formatted(repository));
            try {
                for (ImageReference each : wanted(repository, tag)) {
                    push(push, each, out);
                }
            } catch (CommandException | DockerException e) {
                ImageRoutes.say(out, DockerException.told(e));
            }
        }
    }

    /** An image by its name, or all of a repository. */
    private List<ImageReference> wanted(String repository, String tag)
            throws DockerException, IOException {
        List<ImageReference> wanted = new ArrayList<>();
        for (StoredImages.Stored image : images.list()) {
            for (String each : image.names()) {
                ImageReference name = ImageReference.parse(each);
                boolean same = (name.registry() + "/" + name.repository()).equals(repository);
                if (same && name.tag() != null && (tag.isEmpty() || tag.equals(name.tag()))) {
                    wanted.add(name);
                }
            }
        }
        if (wanted.isEmpty()) {
            throw new DockerException(
                    DockerException.MISSING,
                    "An image does not exist locally with the tag: %s"
                            .formatted(StoredImages.familiar(repository)));
        }
        return wanted;
    }

    private void push(ImagePush push, ImageReference name, OutputStream out)
            throws DockerException, IOException {
        ImagePush.Pushed pushed =
                push.push(images.get(name.toString()).image(), name, new LayerLines(out));
        say(out, "%s: digest: %s size: %d".formatted(name.tag(), pushed.digest(), pushed.size()));
        ImageRoutes.say(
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

    private static void say(OutputStream out, String status) throws IOException {
        ImageRoutes.say(out, Map.of("status", status));
    }
}
