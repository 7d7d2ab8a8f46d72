package io.queztl.docker.image;

import io.queztl.api.spec.Digest;
import io.queztl.api.spec.ImageReference;
import io.queztl.base.files.Home;
import io.queztl.base.json.JsonObject;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.http.HttpExchange;
import io.queztl.docker.http.Routes;
import io.queztl.guests.registry.NoSuchImageException;
import io.queztl.guests.registry.Registry;
import io.queztl.guests.registry.RegistryLogin;
import io.queztl.guests.registry.RetryPolicy;
import io.queztl.linux.Reasons;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** {@code /distribution}: describes an image in its registry, without pulling it. */
public final class RegistryRoutes {
    private RegistryRoutes() {}

    public static void addTo(Routes routes, StoredImages images) {
        routes.add(
                "GET",
                "/distribution/{name*}/json",
                exchange -> exchange.json(200, describe(exchange, images.home())));
    }

    private static Map<String, Object> describe(HttpExchange exchange, Home home)
            throws DockerException {
        ImageReference image = ImageReference.parse(exchange.name("name"));
        RegistryLogin login = ClientLogins.of(exchange).of(image);
        try {
            return Registry.read(
                    image,
                    home,
                    login,
                    RetryPolicy.DEFAULT,
                    line -> {},
                    registry -> describe(image, registry));
        } catch (IOException e) {
            throw new DockerException(
                    e instanceof NoSuchImageException
                            ? DockerException.NOT_FOUND
                            : DockerException.FAILED,
                    "cannot inspect image %s: %s.".formatted(image, Reasons.withFile(e)));
        }
    }

    private static Map<String, Object> describe(ImageReference image, Registry registry)
            throws IOException {
        byte[] bytes = registry.manifest(image.version());
        JsonObject document = JsonObject.parseDocument(bytes);
        List<Object> platforms = new ArrayList<>();
        document.objects("manifests")
                .forEach(each -> platforms.add(platform(each.object("platform"))));
        String config = document.object("config").text("digest");
        if (Digest.isOne(config)) {
            platforms.add(platform(JsonObject.parseDocument(registry.blob(config))));
        }
        String type = document.text("mediaType");
        if (type.isEmpty()) { // only OCI's formats may omit it
            type =
                    "application/vnd.oci.image.%s.v1+json"
                            .formatted(config.isEmpty() ? "index" : "manifest");
        }
        return Map.of(
                "Descriptor",
                Map.of("mediaType", type, "digest", Digest.of(bytes), "size", bytes.length),
                "Platforms",
                platforms);
    }

    private static Map<String, String> platform(JsonObject document) {
        Map<String, String> members = new LinkedHashMap<>();
        for (String name : List.of("architecture", "os", "os.version", "variant")) {
            members.put(name, document.text(name));
        }
        members.values().removeIf(String::isEmpty);
        return members;
    }
}
