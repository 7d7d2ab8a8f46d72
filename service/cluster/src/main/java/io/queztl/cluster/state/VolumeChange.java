package io.queztl.cluster.state;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.cluster.state.Volumes.Image;
import io.queztl.cluster.state.Volumes.Named;
import io.queztl.cluster.state.Volumes.Stage;
import io.queztl.cluster.state.Volumes.Use;
import io.queztl.images.disk.RbdName;
import java.util.Collection;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A change of the {@link Volumes}. A VM's root disk follows the VM's record; see {@link VmChange}.
 */
public sealed interface VolumeChange extends Change {
    @Override
    default int version() {
        return 2;
    }

    /** Announces an image that a node is about to create. */
    record BeginImage(String location, Use use, String key, String node, @Nullable String base)
            implements VolumeChange {
        @Override
        public ClusterState apply(ClusterState state) {
            state.member(node);
            if (state.volumes().images().containsKey(location)) {
                throw new CommandException(
                        ErrorCode.CONFLICT, "the image %s exists already.".formatted(location));
            }
            return state.withVolumes(
                    state.volumes()
                            .withImage(location, new Image(use, key, Stage.CREATING, node, base)));
        }
    }

    /**
     * Completes a base, or the root of a VM that has its record already. Of two bases with the same
     * content, the later one is deleted.
     */
    record PublishBase(String location) implements VolumeChange {
        @Override
        public ClusterState apply(ClusterState state) {
            Image image = creating(state, location);
            boolean first = state.volumes().ready(Use.BASE, image.key()) == null;
            return state.withVolumes(
                    state.volumes()
                            .moved(
                                    location,
                                    Stage.CREATING,
                                    first ? Stage.READY : Stage.DELETING,
                                    image.node()));
        }
    }

    /** Completes a volume. Of two with the same name, the later one is deleted. */
    record PublishVolume(Named volume) implements VolumeChange {
        @Override
        public ClusterState apply(ClusterState state) {
            Image image = creating(state, volume.location());
            boolean first = !state.volumes().named().containsKey(image.key());
            Volumes next =
                    state.volumes()
                            .moved(
                                    volume.location(),
                                    Stage.CREATING,
                                    first ? Stage.READY : Stage.DELETING,
                                    image.node());
            return state.withVolumes(first ? next.withNamed(image.key(), volume) : next);
        }
    }

    /** Records that a volume's image has grown. */
    record ResizeVolume(String name, String location, long bytes) implements VolumeChange {
        @Override
        public ClusterState apply(ClusterState state) {
            Named old = existing(state, name, location);
            return state.withVolumes(
                    state.volumes()
                            .withNamed(
                                    name,
                                    new Named(
                                            location,
                                            Math.max(bytes, old.bytes()),
                                            old.createdMillis(),
                                            old.labels())));
        }
    }

    /** Frees the name of a volume that no recorded VM uses, and has a node delete its image. */
    record RemoveVolume(String name, String location, String node) implements VolumeChange {
        @Override
        public ClusterState apply(ClusterState state) {
            existing(state, name, location);
            List<String> users = users(state, location);
            if (!users.isEmpty()) {
                throw inUse(name, users);
            }
            return state.withVolumes(
                    state.volumes()
                            .withNamed(name, null)
                            .moved(location, Stage.READY, Stage.DELETING, node));
        }
    }

    /** Gives up an image whose creation has ended; does nothing if it was completed. */
    record AbandonImage(String location, String node) implements VolumeChange {
        @Override
        public ClusterState apply(ClusterState state) {
            return state.withVolumes(
                    state.volumes().moved(location, Stage.CREATING, Stage.DELETING, node));
        }
    }

    /** Has a node delete a base. Ceph retains the data that clones of it still need. */
    record RetireBase(String location, String node) implements VolumeChange {
        @Override
        public ClusterState apply(ClusterState state) {
            return state.volumes().images().get(location) instanceof Image image
                            && image.use() == Use.BASE
                    ? state.withVolumes(
                            state.volumes().moved(location, Stage.READY, Stage.DELETING, node))
                    : state;
        }
    }

    /** Drops the entry of an image that has been deleted. */
    record ForgetImage(String location) implements VolumeChange {
        @Override
        public ClusterState apply(ClusterState state) {
            return state.volumes().images().get(location) instanceof Image image
                            && image.stage() == Stage.DELETING
                    ? state.withVolumes(state.volumes().withImage(location, null))
                    : state;
        }
    }

    /** Returns the sorted names of the recorded VMs that use a volume. */
    static List<String> users(ClusterState state, String location) {
        // The image's own name is unique, and needs no escapes in JSON.
        String image = RbdName.parse(location).image();
        return state.vms().values().stream()
                .filter(vm -> vm.definition().contains(image))
                .map(VmRecord::name)
                .sorted()
                .toList();
    }

    /** Returns the refusal to delete a volume. */
    static CommandException inUse(String name, Collection<String> users) {
        return new CommandException(
                ErrorCode.CONFLICT,
                "volume '%s' is in use by %s; delete the VM first."
                        .formatted(name, String.join(", ", users)));
    }

    private static Image creating(ClusterState state, String location) {
        if (state.volumes().images().get(location) instanceof Image image
                && image.stage() == Stage.CREATING) {
            return image;
        }
        throw new CommandException(
                ErrorCode.CONFLICT,
                "the creation of %s has been given up; try again.".formatted(location));
    }

    private static Named existing(ClusterState state, String name, String location) {
        if (state.volumes().named().get(name) instanceof Named volume
                && volume.location().equals(location)) {
            return volume;
        }
        throw new CommandException(
                ErrorCode.NOT_FOUND, "volume '%s' has just been deleted.".formatted(name));
    }
}
