package io.queztl.daemon;

import io.queztl.api.VmDefinitionJson;
import io.queztl.api.access.Role;
import io.queztl.api.resource.ImageSummary;
import io.queztl.api.resource.NetworkInfo;
import io.queztl.api.resource.NetworkRequest;
import io.queztl.api.resource.VolumeInfo;
import io.queztl.api.spec.ImageReference;
import io.queztl.base.json.JsonObject;
import io.queztl.guests.distro.Distro;
import io.queztl.vmm.config.Membership;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.eclipse.jetty.util.URIUtil;

/** {@code /v1/images}, {@code /v1/networks} and {@code /v1/volumes}. */
final class StoreRoutes {
    private final Tasks tasks;

    private StoreRoutes(Tasks tasks) {
        this.tasks = tasks;
    }

    static void addTo(Router router, Tasks tasks) {
        StoreRoutes all = new StoreRoutes(tasks);
        router.add(Role.VIEWER, "GET", "/v1/images", all::listImages);
        router.add(Role.OPERATOR, "POST", "/v1/images", all::pull);
        router.add(Role.OPERATOR, "DELETE", "/v1/images/{image*}", all::removeImage);
        router.add(Role.VIEWER, "GET", "/v1/distros", StoreRoutes::listDistros);
        router.add(Role.VIEWER, "GET", "/v1/networks", all::listNetworks);
        router.add(Role.OPERATOR, "POST", "/v1/networks", all::createNetwork);
        router.add(Role.VIEWER, "GET", "/v1/networks/{network}", all::inspectNetwork);
        router.add(Role.OPERATOR, "DELETE", "/v1/networks/{network}", all::removeNetwork);
        router.add(Role.OPERATOR, "POST", "/v1/networks/{network}/connect", all::connect);
        router.add(Role.OPERATOR, "POST", "/v1/networks/{network}/disconnect", all::disconnect);
        router.add(Role.VIEWER, "GET", "/v1/volumes", all::listVolumes);
        router.add(Role.OPERATOR, "POST", "/v1/volumes", all::createVolume);
        router.add(Role.VIEWER, "GET", "/v1/volumes/{volume}", all::inspectVolume);
        router.add(Role.ADMIN, "DELETE", "/v1/volumes/{volume}", all::removeVolume);
        router.add(Role.OPERATOR, "POST", "/v1/volumes/{volume}/resize", all::resizeVolume);
    }

    // ---- images

    private static Map<String, Object> json(ImageSummary image) {
        Map<String, Object> members = new LinkedHashMap<>();
        members.put("image", image.name());
        members.put("digest", image.digest());
        members.put("bytes", image.bytes());
        if (image.damage() != null) {
            members.put("damaged", image.damage());
        }
        return members;
    }

    private void listImages(Exchange exchange) throws IOException {
        exchange.json(
                200, exchange.node().images().list().stream().map(StoreRoutes::json).toList());
    }

    private void pull(Exchange exchange) throws Problem, IOException, InterruptedException {
        String name = exchange.body().requiredText("image");
        ImageReference image = ImageReference.parse(name);
        tasks.startWithoutVm(
                exchange,
                "pull",
                name,
                progress -> {
                    ImageSummary pulled = exchange.node().images().pull(image, progress);
                    return Outcome.done(json(pulled), "pulled %s.".formatted(pulled.name()));
                });
    }

    private void removeImage(Exchange exchange) throws Problem, IOException {
        String name = exchange.path("image");
        if (!exchange.node().images().remove(ImageReference.parse(name))) {
            throw new Problem(
                    404,
                    "there is no image '%s'; GET /v1/images lists the images.".formatted(name));
        }
        exchange.noContent();
    }

    private static void listDistros(Exchange exchange) throws IOException {
        exchange.json(
                200,
                Distro.ALL.stream()
                        .map(each -> Map.of("name", each.name(), "user", each.publisher().name()))
                        .toList());
    }

    // ---- networks

    private void listNetworks(Exchange exchange) throws IOException {
        List<Map<String, Object>> all = new ArrayList<>();
        exchange.node().networks().list().forEach(network -> all.add(network.json()));
        exchange.node()
                .networks()
                .damaged()
                .forEach((name, reason) -> all.add(Map.of("name", name, "damaged", reason)));
        exchange.json(200, all);
    }

    private void createNetwork(Exchange exchange) throws Problem, IOException {
        JsonObject body = exchange.body();
        NetworkRequest request =
                new NetworkRequest(
                        body.requiredText("name"),
                        body.textOrNull("subnet"),
                        body.textOrNull("gateway"),
                        body.flag("internal"),
                        VmDefinitionJson.readLabels(body.get("labels")),
                        body.textOrNull("bridge"),
                        null);
        body.finish();
        NetworkInfo network = exchange.node().networks().create(request);
        exchange.header("Location", "/v1/networks/" + URIUtil.encodePath(network.name()));
        exchange.json(201, network.json());
    }

    private void inspectNetwork(Exchange exchange) throws IOException {
        NetworkInfo network = exchange.node().networks().get(exchange.path("network"));
        Map<String, Object> members =
                new LinkedHashMap<>(network.json(exchange.node().networks().members(network)));
        members.put("users", exchange.node().networks().users(network.name()));
        exchange.json(200, members);
    }

    private void removeNetwork(Exchange exchange) throws IOException {
        exchange.node().networks().remove(exchange.path("network"));
        exchange.noContent();
    }

    private void connect(Exchange exchange) throws Problem, IOException {
        JsonObject body = exchange.body();
        String vm = body.requiredText("vm");
        List<String> aliases = body.texts("aliases");
        String address = body.textOrNull("address");
        body.finish();
        String network = exchange.path("network");
        MemberErrors.parse("aliases", () -> new Membership(network, aliases, null));
        Membership membership =
                MemberErrors.parse("address", () -> new Membership(network, aliases, address));
        String assigned = exchange.node().networks().connect(vm, membership, null);
        exchange.json(200, assigned == null ? Map.of() : Map.of("address", assigned));
    }

    private void disconnect(Exchange exchange) throws Problem, IOException {
        JsonObject body = exchange.body();
        String vm = body.requiredText("vm");
        body.finish();
        exchange.node().networks().disconnect(vm, exchange.path("network"));
        exchange.noContent();
    }

    // ---- volumes

    private void listVolumes(Exchange exchange) throws Problem, IOException {
        boolean users = exchange.flag("users");
        List<Map<String, Object>> all = new ArrayList<>();
        List<VolumeInfo> volumes = new ArrayList<>(exchange.node().volumes().list());
        if (exchange.flag("cluster")) {
            volumes.addAll(exchange.node().volumes().elsewhere());
        }
        Map<String, List<String>> local = users ? exchange.node().volumes().usersOfAll() : Map.of();
        Set<String> names = new HashSet<>();
        for (VolumeInfo volume : volumes) {
            Map<String, Object> members = volume.json();
            // A name reaches only the first volume that has it.
            if (names.add(volume.name()) && users) {
                members.put(
                        "users",
                        local.get(volume.name()) instanceof List<String> known
                                ? known
                                : exchange.node().volumes().users(volume.name()));
            }
            all.add(members);
        }
        exchange.json(200, all);
    }

    private void createVolume(Exchange exchange) throws Problem, IOException {
        JsonObject body = exchange.body();
        String name = body.requiredText("name");
        Map<String, String> labels = VmDefinitionJson.readLabels(body.get("labels"));
        boolean disk = body.flag("disk");
        Long bytes = body.numberOrNull("sizeBytes");
        body.finish();
        if (bytes != null && !disk) {
            throw new Problem(400, "'sizeBytes' needs 'disk': a folder volume has no size.");
        }
        boolean existed = exchange.node().volumes().locate(name) != null;
        VolumeInfo volume =
                disk
                        ? exchange.node()
                                .volumes()
                                .createDisk(
                                        name,
                                        labels,
                                        Objects.requireNonNullElse(
                                                bytes, VolumeInfo.Disk.DEFAULT_BYTES))
                        : exchange.node().volumes().create(name, labels);
        exchange.header("Location", "/v1/volumes/" + volume.name());
        exchange.json(existed ? 200 : 201, volume.json());
    }

    private void inspectVolume(Exchange exchange) throws IOException {
        exchange.json(200, exchange.node().volumes().get(exchange.path("volume")).json());
    }

    private void resizeVolume(Exchange exchange) throws Problem, IOException {
        JsonObject body = exchange.body();
        Long bytes = body.numberOrNull("sizeBytes");
        body.finish();
        if (bytes == null) {
            throw new Problem(400, "'sizeBytes' is missing; add it as a number.");
        }
        exchange.json(200, exchange.node().volumes().resize(exchange.path("volume"), bytes).json());
    }

    private void removeVolume(Exchange exchange) throws IOException {
        exchange.node().volumes().remove(exchange.path("volume"));
        exchange.noContent();
    }
}
