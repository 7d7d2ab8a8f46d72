package io.queztl.cluster.group;

import io.queztl.api.VmDefinition;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.ImageReference;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.CacheFolder;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.Group;
import io.queztl.guests.oci.ImageStore;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The images of the groups on this node. Each has a further name that is derived from its digest,
 * so all members of a revision run the same image, whatever becomes of the user's name for it.
 */
final class GroupImages {
    private static final int TAG_DIGITS = 16;

    private final Cluster cluster;

    /** Excludes {@link #release} between the naming of an image and the commit of its revision. */
    private final ReentrantLock lock = new ReentrantLock();

    /** The names that the state needed at the last release. Guarded by lock. */
    private @Nullable Set<String> kept;

    /** Commits a revision. */
    @FunctionalInterface
    interface Commit {
        void run() throws IOException, InterruptedException;
    }

    GroupImages(Cluster cluster) {
        this.cluster = cluster;
    }

    private ImageStore store(Consumer<String> progress) {
        return new ImageStore(CacheFolder.of(cluster.home()), cluster.home(), progress);
    }

    private static ImageReference pinned(String group, String digest) {
        int hash = digest.indexOf(':') + 1;
        return ImageReference.parse(
                ImageStore.OF_GROUPS + group + ":" + digest.substring(hash, hash + TAG_DIGITS));
    }

    /** Returns whether this node has an image under the user's name. */
    boolean has(Guest.Image guest) {
        return store(_ -> {}).find(ImageReference.parse(guest.image())) != null;
    }

    /** Returns the image that a user names, after pulling it as the guest says. */
    ImageStore.Image resolve(Guest.Image guest, Consumer<String> progress) {
        ImageStore store = store(step -> progress.accept("queztl: " + step + " ..."));
        ImageReference name = ImageReference.parse(guest.image());
        return switch (guest.pull()) {
            case ALWAYS -> store.pull(name);
            case MISSING -> store.obtain(name);
            case NEVER -> store.stored(name);
        };
    }

    /** Gives an image the group's name for it, and commits the revision that needs it. */
    void pin(String group, ImageStore.Image image, Commit commit)
            throws IOException, InterruptedException {
        lock.lockInterruptibly();
        try {
            kept = null;
            store(_ -> {}).name(image, pinned(group, image.digest()));
            commit.run();
        } finally {
            lock.unlock();
        }
    }

    /**
     * Returns the definition of a revision that runs on this node, after fetching its image from
     * another.
     */
    VmDefinition obtain(Group group, Group.Revision revision)
            throws IOException, InterruptedException {
        VmDefinition stored = MemberDefinitions.read(revision, cluster.home());
        Guest.Image guest = MemberDefinitions.image(stored);
        ImageReference name = pinned(group.name(), revision.digest());
        VmDefinition vm =
                stored.withSpec(
                        stored.spec()
                                .booting(
                                        guest.from(name.toString(), guest.linux())
                                                .pulled(Guest.Pull.NEVER)));
        if (store(_ -> {}).find(name) == null) {
            vm = fetch(vm, revision);
        }
        return vm.withHealth(
                MemberDefinitions.health(
                        stored.health(), store(_ -> {}).stored(name).config().health(), group));
    }

    private VmDefinition fetch(VmDefinition vm, Group.Revision revision)
            throws IOException, InterruptedException {
        List<String> sources = new ArrayList<>(cluster.store().current().members().keySet());
        sources.removeIf(
                node -> node.equals(cluster.self()) || cluster.health().apply(node) == null);
        sources.sort(Comparator.comparing(node -> !node.equals(revision.origin())));
        CommandException failure =
                new CommandException(
                        ErrorCode.BAD_IMAGE,
                        "no node that answers has the group's version of image %s; run 'queztl group update' with the image."
                                .formatted(revision.image()));
        for (String source : sources) {
            try {
                return cluster.peers().service(source, GroupPeer.class).supply(cluster.self(), vm);
            } catch (CommandException e) {
                failure = e.code() == ErrorCode.BAD_IMAGE ? failure : e;
            }
        }
        throw failure;
    }

    /**
     * Removes the names that no revision needs any longer, and with them the images that have no
     * other.
     */
    void release(ClusterState state) throws InterruptedException {
        if (!lock.tryLock()) {
            return;
        }
        try {
            Set<String> needed = needed(state);
            if (needed.equals(kept)) {
                return;
            }
            ImageStore store = store(_ -> {});
            for (ImageStore.Image image : store.list()) {
                String name = image.reference();
                if (name.startsWith(ImageStore.OF_GROUPS)
                        && !needed.contains(name)
                        && !needed(cluster.store().latest()).contains(name)) {
                    store.remove(ImageReference.parse(name));
                }
            }
            kept = needed;
        } finally {
            lock.unlock();
        }
    }

    private static Set<String> needed(ClusterState state) {
        Set<String> names = new HashSet<>();
        for (Group group : state.groups().named().values()) {
            names.add(pinned(group.name(), group.revision().digest()).toString());
            if (group.previous() != null) {
                names.add(pinned(group.name(), group.previous().digest()).toString());
            }
        }
        return names;
    }
}
