package io.queztl.cluster.state;

import java.util.Comparator;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The section of the state that holds the cluster's images on RBD. An image is recorded before it
 * is created, and until it has been deleted, so none leaks. It is deleted only after a change has
 * said so, never because nothing refers to it. Immutable.
 *
 * <pre>
 *   CREATING ──▶ READY ──▶ DELETING ──▶ forgotten
 *       └─────────────────────▲
 * </pre>
 *
 * @param images by location; a location is never used twice
 * @param named the disk volumes, by name
 */
public record Volumes(Map<String, Image> images, Map<String, Named> named) {
    /** The section before its first change. */
    public static final Volumes NONE = new Volumes(Map.of(), Map.of());

    /** What an image is for. */
    public enum Use {
        /** The disk of an OCI image or of Debian, with a snapshot to clone. */
        BASE,
        /** The root disk of a VM. */
        ROOT,
        /** A disk volume. */
        VOLUME
    }

    /** Where an image is in its life. */
    public enum Stage {
        CREATING,
        READY,
        DELETING
    }

    /**
     * An image.
     *
     * @param key the pool and digest of a base, the id of a root's VM, or the name of a volume
     * @param node the member that creates it, or that is to delete it
     * @param base the location of what a root is a clone of; else null
     */
    public record Image(Use use, String key, Stage stage, String node, @Nullable String base) {
        Image at(Stage next, String byNode) {
            return new Image(use, key, next, byNode, base);
        }
    }

    /** A disk volume. */
    public record Named(
            String location, long bytes, long createdMillis, Map<String, String> labels) {
        /** Copies the labels. */
        public Named {
            labels = Map.copyOf(labels);
        }
    }

    /** Copies the maps. */
    public Volumes {
        images = Map.copyOf(images);
        named = Map.copyOf(named);
    }

    /** Returns the location of the image that is ready for a use and key, or null. */
    public @Nullable String ready(Use use, String key) {
        return find(use, key, Stage.READY);
    }

    private @Nullable String find(Use use, String key, Stage stage) {
        return images.entrySet().stream()
                .filter(each ->
                        each.getValue().use == use
                                && each.getValue().stage == stage
                                && each.getValue().key.equals(key))
                .map(Map.Entry::getKey)
                .min(Comparator.naturalOrder())
                .orElse(null);
    }

    /** Returns the locations of the bases that are ready, and of which no root is a clone. */
    public Set<String> unusedBases() {
        Set<String> unused = new HashSet<>();
        images.forEach((location, image) -> {
            if (image.use == Use.BASE && image.stage == Stage.READY) {
                unused.add(location);
            }
        });
        images.values().forEach(image -> unused.remove(image.base));
        return unused;
    }

    Volumes withImage(String location, @Nullable Image image) {
        return new Volumes(ClusterState.with(images, location, image), named);
    }

    Volumes withNamed(String name, @Nullable Named volume) {
        return new Volumes(images, ClusterState.with(named, name, volume));
    }

    /** Moves an image to the next stage; does nothing unless it is in the expected one. */
    Volumes moved(@Nullable String location, Stage expected, Stage next, String node) {
        return location != null
                        && images.get(location) instanceof Image image
                        && image.stage == expected
                ? withImage(location, image.at(next, node))
                : this;
    }

    /** Returns the section once a VM has its record: its root, if it has one, is ready. */
    Volumes vmAdded(VmRecord vm) {
        return moved(
                find(Use.ROOT, vm.id(), Stage.CREATING), Stage.CREATING, Stage.READY, vm.node());
    }

    /** Returns the section once a VM's own node has deleted it: its root is to be deleted, too. */
    Volumes vmDeleted(VmRecord vm) {
        return moved(ready(Use.ROOT, vm.id()), Stage.READY, Stage.DELETING, vm.node());
    }
}
