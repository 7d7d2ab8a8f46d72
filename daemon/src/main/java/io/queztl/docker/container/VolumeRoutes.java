package io.queztl.docker.container;

import io.queztl.api.resource.VolumeInfo;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.docker.DiskUsage;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.http.Fields;
import io.queztl.docker.http.Filters;
import io.queztl.docker.http.HttpExchange;
import io.queztl.docker.http.Routes;
import io.queztl.docker.image.StoredImages;
import io.queztl.node.VolumeUse;
import io.queztl.store.vm.VmStore;
import io.queztl.store.volume.VolumeStore;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** {@code /volumes}: folders with names that outlive containers. */
public final class VolumeRoutes {
    /** The label by which Docker marks a volume whose name it has made up. */
    private static final String ANONYMOUS = "com.docker.volume.anonymous";

    private VolumeRoutes() {}

    /** A name for an anonymous volume: 64 hexadecimal digits. */
    static String anonymousName() {
        return VmStore.newId();
    }

    /** The labels of an anonymous volume. */
    static Map<String, String> anonymous(Map<String, String> labels) {
        Map<String, String> all = new LinkedHashMap<>(labels);
        all.put(ANONYMOUS, "");
        return all;
    }

    /** Deletes a volume, unless it is gone or a VM uses it. */
    static void removeIfUnused(String name) {
        VolumeInfo volume = store().find(name);
        if (volume != null) {
            removed(volume);
        }
    }

    /** All volumes with their sizes, for {@code docker system df}. */
    public static List<Map<String, @Nullable Object>> usage() throws IOException {
        List<Map<String, @Nullable Object>> all = new ArrayList<>();
        for (VolumeInfo each : store().list()) {
            all.add(describe(each));
            all.getLast()
                    .put(
                            "UsageData",
                            Map.of(
                                    "Size",
                                    DiskUsage.of(each.folder()),
                                    "RefCount",
                                    use().by(each).size()));
        }
        return all;
    }

    public static void addTo(Routes routes) {
        routes.add("GET", "/volumes", VolumeRoutes::list);
        routes.add("POST", "/volumes/create", VolumeRoutes::create);
        routes.add("POST", "/volumes/prune", VolumeRoutes::prune);
        routes.add("GET", "/volumes/{name}", VolumeRoutes::inspect);
        routes.add("DELETE", "/volumes/{name}", VolumeRoutes::remove);
    }

    private static VolumeStore store() {
        return VolumeStore.of(Home.current());
    }

    private static VolumeUse use() {
        return VolumeUse.of(Home.current());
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
        members.put("Options", null);
        members.put("Status", null);
        members.put("UsageData", null);
        members.put("ClusterVolume", null);
        return members;
    }

    private static VolumeInfo get(HttpExchange call) throws DockerException {
        VolumeInfo volume = store().find(call.name("name"));
        if (volume == null) {
            throw new DockerException(
                    DockerException.MISSING, "get %s: no such volume".formatted(call.name("name")));
        }
        return volume;
    }

    private static void list(HttpExchange call) throws DockerException, IOException {
        Filters filters = Filters.of(call, "name", "label", "dangling", "driver");
        List<Map<String, @Nullable Object>> all = new ArrayList<>();
        for (VolumeInfo each : store().list()) {
            boolean wanted =
                    filters.any("name", each.name()::contains)
                            && filters.any("driver", "local"::equals)
                            && filters.labels(each.labels())
                            && (filters.values("dangling").isEmpty()
                                    || filters.any(
                                            "dangling",
                                            word ->
                                                    word.matches("true|1")
                                                            == use().by(each).isEmpty()));
            if (wanted) {
                all.add(describe(each));
            }
        }
        Map<String, @Nullable Object> members = new LinkedHashMap<>();
        members.put("Volumes", all);
        members.put("Warnings", null);
        call.json(200, members);
    }

    private static void create(HttpExchange call) throws DockerException, IOException {
        Fields body = new Fields(call.json());
        String name = body.text("Name");
        Map<String, String> labels = body.strings("Labels");
        call.json(
                201,
                describe(
                        name.isEmpty()
                                ? store().create(anonymousName(), anonymous(labels))
                                : store().create(name, labels)));
    }

    private static void inspect(HttpExchange call) throws DockerException, IOException {
        call.json(200, describe(get(call)));
    }

    private static void remove(HttpExchange call) throws DockerException, IOException {
        if (!call.flag("force") || store().find(call.name("name")) != null) {
            use().remove(get(call));
        }
        call.nothing(204);
    }

    /** Deletes unused anonymous volumes; with {@code all}, named ones too. */
    private static void prune(HttpExchange call) throws DockerException, IOException {
        Filters filters = Filters.of(call, "label", "label!", "all");
        boolean all = filters.values("all").stream().anyMatch(word -> word.matches("true|1"));
        List<String> done = new ArrayList<>();
        long reclaimed = 0;
        for (VolumeInfo each : store().list()) {
            if ((all || isAnonymous(each))
                    && filters.labels(each.labels())
                    && each.damage() == null
                    && use().by(each).isEmpty()) {
                long bytes = DiskUsage.of(each.folder());
                if (removed(each)) {
                    done.add(each.name());
                    reclaimed += bytes;
                }
            }
        }
        call.json(200, Map.of("VolumesDeleted", done, "SpaceReclaimed", reclaimed));
    }

    /** Those that Queztl has named before it set the label have a random UUID without dashes. */
    private static boolean isAnonymous(VolumeInfo volume) {
        return volume.labels().containsKey(ANONYMOUS)
                || volume.name().matches("[0-9a-f]{12}4[0-9a-f]{3}[89ab][0-9a-f]{15}");
    }

    private static boolean removed(VolumeInfo volume) {
        try {
            use().remove(volume);
            return true;
        } catch (CommandException e) {
            return false; // a VM has it
        }
    }

    /** Deletes those with labels, once their containers are gone. */
    public static void reap(Map<String, String> labels) {
        for (VolumeInfo each : store().list()) {
            if (each.labels().entrySet().containsAll(labels.entrySet())) {
                boolean _ = removed(each);
            }
        }
    }
}
