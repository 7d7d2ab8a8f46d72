package io.queztl.docker.volume;

import io.queztl.api.resource.VolumeInfo;
import io.queztl.base.json.JsonObject;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.http.Filters;
import io.queztl.docker.http.HttpExchange;
import io.queztl.docker.http.NameFilters;
import io.queztl.docker.http.Routes;
import io.queztl.docker.image.StoredImages;
import io.queztl.store.volume.VolumeStore;
import java.io.IOException;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** {@code /volumes}: named folders that outlive containers. */
public final class VolumeRoutes {

    private final Volumes volumes;

    private VolumeRoutes(Volumes volumes) {
        this.volumes = volumes;
    }

    /** All volumes with their sizes, for {@code docker system df}. */
    public static List<Map<String, @Nullable Object>> usage(Volumes volumes) throws IOException {
        List<Map<String, @Nullable Object>> all = new ArrayList<>();
        Map<String, List<String>> users = volumes.service().usersOfAll();
        for (VolumeInfo each : volumes.service().list()) {
            all.add(describe(each));
            all.getLast()
                    .put(
                            "UsageData",
                            Map.of(
                                    "Size",
                                    FileSizes.of(each.folder()),
                                    "RefCount",
                                    users.getOrDefault(each.name(), List.of()).size()));
        }
        return all;
    }

    public static void addTo(Routes routes, Volumes volumes) {
        VolumeRoutes all = new VolumeRoutes(volumes);
        routes.add("GET", "/volumes", all::list);
        routes.add("POST", "/volumes/create", all::create);
        routes.add("POST", "/volumes/prune", all::prune);
        routes.add("GET", "/volumes/{name}", all::inspect);
        routes.add("DELETE", "/volumes/{name}", all::remove);
    }

    private static Map<String, @Nullable Object> describe(VolumeInfo volume) {
        Map<String, @Nullable Object> members = new LinkedHashMap<>();
        members.put("Name", volume.name());
        members.put("Driver", "local");
        members.put("Mountpoint", volume.folder().toString());
        members.put("CreatedAt", volume.created().toString());
        String damage = volume.damage();
        members.put(
                "Labels", damage == null ? volume.labels() : Map.of(StoredImages.DAMAGED, damage));
        members.put("Scope", "local");
        members.put(
                "Options",
                VolumeStore.boundFolder(volume.folder()) instanceof Path bound
                        ? Map.of("type", "none", "o", "bind", "device", bound.toString())
                        : null);
        members.put("Status", null);
        members.put("UsageData", null);
        members.put("ClusterVolume", null);
        return members;
    }

    private VolumeInfo get(HttpExchange exchange) throws DockerException {
        VolumeInfo volume = volumes.cluster().locate(exchange.name("name"));
        if (volume == null) {
            throw new DockerException(
                    DockerException.NOT_FOUND,
                    "get %s: no such volume".formatted(exchange.name("name")));
        }
        return volume;
    }

    private void list(HttpExchange exchange) throws DockerException, IOException {
        Filters filters = Filters.of(exchange, "name", "label", "dangling", "driver");
        List<Map<String, @Nullable Object>> all = new ArrayList<>();
        Map<String, List<String>> users =
                filters.values("dangling").isEmpty() ? Map.of() : volumes.service().usersOfAll();
        for (VolumeInfo each : volumes.service().list()) {
            boolean unused = List.of().equals(users.get(each.name()));
            boolean requested =
                    filters.any("name", word -> NameFilters.name(word, each.name()))
                            && filters.any("driver", "local"::equals)
                            && filters.labels(each.labels())
                            && (filters.values("dangling").isEmpty()
                                    || filters.any(
                                            "dangling", word -> word.matches("true|1") == unused));
            if (requested) {
                all.add(describe(each));
            }
        }
        Map<String, @Nullable Object> members = new LinkedHashMap<>();
        members.put("Volumes", all);
        members.put("Warnings", null);
        exchange.json(200, members);
    }

    private void create(HttpExchange exchange) throws DockerException, IOException {
        JsonObject body = new JsonObject(exchange.json());
        boolean anonymous = body.text("Name").isEmpty();
        String name = anonymous ? Volumes.anonymousName() : body.text("Name");
        Map<String, String> labels =
                anonymous ? Volumes.anonymous(body.strings("Labels")) : body.strings("Labels");
        Map<String, String> options = body.strings("DriverOpts");
        VolumeInfo created =
                options.isEmpty()
                        ? volumes.cluster().create(name, labels)
                        : volumes.service().createOnFolder(name, labels, boundFolder(options));
        volumes.report("create", name);
        exchange.json(201, describe(created));
    }

    /**
     * Reads {@code type=none,o=bind,device=FOLDER}; as for mount(8), the type of a bind does not
     * matter.
     */
    private static Path boundFolder(Map<String, String> options) throws DockerException {
        List<String> flags = List.of(options.getOrDefault("o", "").split(",", -1));
        if (!Set.of("type", "o", "device").containsAll(options.keySet())
                || !Set.of("bind", "rbind", "rw", "defaults").containsAll(flags)
                || flags.stream().noneMatch(flag -> flag.endsWith("bind"))) {
            throw new DockerException(
                    DockerException.NOT_IMPLEMENTED,
                    "--opt (DriverOpts) is supported only as type=none, o=bind and device=FOLDER; mount other storage on the host, and name that folder.");
        }
        try {
            return Path.of(options.getOrDefault("device", ""));
        } catch (InvalidPathException e) {
            throw DockerException.invalid("invalid device in --opt: %s.".formatted(e.getReason()));
        }
    }

    private void inspect(HttpExchange exchange) throws DockerException, IOException {
        exchange.json(200, describe(get(exchange)));
    }

    private void remove(HttpExchange exchange) throws DockerException, IOException {
        if (!exchange.flag("force") || volumes.cluster().locate(exchange.name("name")) != null) {
            volumes.remove(get(exchange));
        }
        exchange.empty(204);
    }

    /** Deletes unused anonymous volumes; with {@code all}, named ones too. */
    private void prune(HttpExchange exchange) throws DockerException, IOException {
        Filters filters = Filters.of(exchange, "label", "label!", "all");
        boolean all = filters.values("all").stream().anyMatch(word -> word.matches("true|1"));
        Map<String, Long> sizes = new LinkedHashMap<>();
        for (VolumeInfo each : volumes.service().unused()) {
            if ((all || Volumes.isAnonymous(each)) && filters.labels(each.labels())) {
                sizes.put(each.name(), FileSizes.of(each.folder()));
            }
        }
        List<String> done = volumes.removeUnused(List.copyOf(sizes.keySet()));
        long reclaimed = done.stream().mapToLong(name -> sizes.getOrDefault(name, 0L)).sum();
        exchange.json(200, Map.of("VolumesDeleted", done, "SpaceReclaimed", reclaimed));
    }
}
