package io.queztl.docker.volume;

import io.queztl.api.resource.VolumeInfo;
import io.queztl.api.resource.VolumeService;
import io.queztl.api.spec.VolumePaths;
import io.queztl.base.CommandException;
import io.queztl.docker.event.RequestEvents;
import io.queztl.linux.Log;
import io.queztl.store.vm.VmStore;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;

/** The user's volumes, with Docker's notion of anonymous ones. */
public final class Volumes {
    /** The label by which Docker marks a volume whose name it has generated. */
    private static final String ANONYMOUS = "com.docker.volume.anonymous";

    private final VolumeService service;
    private final Supplier<VolumeService> cluster;
    private final RequestEvents events;

    /** The volumes of a node, and those of its cluster. */
    public Volumes(VolumeService service, Supplier<VolumeService> cluster, RequestEvents events) {
        this.cluster = cluster;
        this.service = service;
        this.events = events;
    }

    /** Records an event of a volume. */
    void report(String action, String name) {
        events.add("volume", action, name, Map.of("driver", "local"));
    }

    /** The node's service. */
    public VolumeService service() {
        return service;
    }

    /** The service for requests that name a volume, which may be on another node. */
    VolumeService cluster() {
        return cluster.get();
    }

    /** Returns a volume for a container of this node: fetches it from its node, or creates it. */
    public VolumeInfo obtain(String name, Map<String, String> labels) {
        VolumeInfo volume = cluster().create(name, labels);
        return volume.node() == null || volume.disk() != null
                ? volume
                : cluster().move(name, null, _ -> {});
    }

    /** A name for an anonymous volume: 64 hexadecimal digits. */
    public static String anonymousName() {
        return VmStore.newId();
    }

    /** Adds the label of anonymous volumes. */
    public static Map<String, String> anonymous(Map<String, String> labels) {
        Map<String, String> all = new LinkedHashMap<>(labels);
        all.put(ANONYMOUS, "");
        return all;
    }

    /**
     * Anonymous volumes of older versions have no label; their name is a random UUID without
     * dashes.
     */
    static boolean isAnonymous(VolumeInfo volume) {
        return volume.labels().containsKey(ANONYMOUS)
                || volume.name().matches("[0-9a-f]{12}4[0-9a-f]{3}[89ab][0-9a-f]{15}");
    }

    /**
     * Returns a volume that is a disk if it can be. It stays a folder if it has files or users, or
     * lies on a folder that the user has chosen.
     */
    public VolumeInfo preferDisk(String name, Map<String, String> labels, long bytes) {
        VolumeInfo existing = obtain(name, labels);
        // Compose creates its volumes before it knows their containers.
        if (existing.disk() != null
                || !name.equals(VolumePaths.nameAround(existing.folder()))
                || !(existing.folder().toFile().list() instanceof String[] files
                        && files.length == 0)
                || !service.users(name).isEmpty()) {
            return existing;
        }
        service.remove(name);
        return service.createDisk(name, existing.labels(), bytes);
    }

    /** Deletes a volume, or fails if a VM uses it. */
    void remove(VolumeInfo volume) {
        (volume.node() == null ? service : cluster()).remove(volume.name());
        report("destroy", volume.name());
    }

    /** Deletes a volume, unless it is gone or a VM uses it. */
    public void removeIfUnused(String name) {
        try {
            if (service.find(name) instanceof VolumeInfo volume) {
                remove(volume);
            }
        } catch (CommandException e) {
            Log.debug(Volumes.class, "the removal of a volume", e);
        }
    }

    /** Deletes those of these volumes that no VM uses, and returns their names. */
    List<String> removeUnused(List<String> names) {
        List<String> done = new ArrayList<>();
        service.removeUnused(
                names,
                name -> {
                    report("destroy", name);
                    done.add(name);
                });
        return done;
    }

    /** Deletes the unused volumes that have all of these labels. */
    public void removeUnused(Map<String, String> labels) {
        removeUnused(
                service.list().stream()
                        .filter(each -> each.labels().entrySet().containsAll(labels.entrySet()))
                        .map(VolumeInfo::name)
                        .toList());
    }
}
