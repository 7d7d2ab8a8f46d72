package io.queztl.docker.container;

import io.queztl.base.CommandException;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.volume.Volumes;
import io.queztl.linux.Log;
import io.queztl.node.LocalNode;
import io.queztl.store.vm.StoredVm;
import java.nio.file.Files;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Removes containers with {@code --rm}, and their anonymous volumes, when they exit. They are
 * persistent VMs rather than transient ones, because clients create, attach to and wait for them
 * before the start.
 */
final class AutoRemoval {
    private static final int POLL_MILLIS = 20;
    private static final int REMEMBERED = 1000;

    private final LocalNode node;
    private final Volumes volumes;

    /** The ids of the containers that are being removed, until their volumes are gone too. */
    private final Set<String> removing = ConcurrentHashMap.newKeySet();

    /** The exit statuses of the latest removed containers, by id; guarded by itself. */
    private final LinkedHashMap<String, Integer> statuses = new LinkedHashMap<>();

    /** The watched runs, as {@code ID/NUMBER}: a migration to the same node repeats a watch. */
    private final Set<String> watched = ConcurrentHashMap.newKeySet();

    /** The ids of the containers that are being restarted, once for each request. */
    private final List<String> restarting = new CopyOnWriteArrayList<>();

    AutoRemoval(LocalNode node, Volumes volumes) {
        this.node = node;
        this.volumes = volumes;
    }

    /**
     * Removes a container at the end of its latest run, if it has {@code --rm} and has been
     * started. If it migrates, the engine of its new node takes over.
     *
     * @param grace the least time until the removal
     */
    void watch(Container container, Duration grace) throws DockerException {
        long run = container.runs();
        if (!container.autoRemove() || run == 0) {
            return;
        }
        List<String> anonymous = container.anonymousVolumes();
        Thread.ofVirtual()
                .name("queztl-docker-rm")
                .start(() -> remove(container, run, anonymous, grace));
    }

    /** Delays the removal of a container until {@link #resume}; a new run by then cancels it. */
    void suspend(Container container) {
        restarting.add(container.id());
    }

    void resume(Container container) {
        restarting.remove(container.id());
    }

    private void remove(Container container, long run, List<String> anonymous, Duration grace) {
        String key = container.id() + "/" + run;
        try {
            Thread.sleep(grace);
            if (watched.add(key)) {
                try {
                    removeAfter(container, run, anonymous);
                } finally {
                    watched.remove(key);
                }
            }
        } catch (CommandException e) {
            // It has migrated, or a client has removed it or started it again.
            if (CommandException.isLasting(e)) {
                container
                        .vm()
                        .warn(
                                AutoRemoval.class,
                                "cannot remove the container, which has --rm",
                                e,
                                "remove it with 'docker rm -f'");
            } else {
                Log.debug(AutoRemoval.class, "a container with --rm", e);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private void removeAfter(Container container, long run, List<String> anonymous)
            throws InterruptedException {
        Integer status = node.awaitRun(container.vm(), run - 1).status();
        while (restarting.contains(container.id())) {
            TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
        }
        if (container.runs() > run) {
            return; // that run has a watch of its own
        }
        synchronized (statuses) {
            statuses.putLast(container.id(), Objects.requireNonNullElse(status, 0));
            if (statuses.size() > REMEMBERED) {
                statuses.pollFirstEntry();
            }
        }
        removing.add(container.id());
        try {
            node.remove(container.id(), false);
            anonymous.forEach(volumes::removeIfUnused);
        } finally {
            removing.remove(container.id());
        }
    }

    /** The exit status of a container that has just been removed; null for other ids. */
    @Nullable Integer exitStatus(String id) {
        synchronized (statuses) {
            return statuses.get(id);
        }
    }

    /** Waits until a container has left the node, or any client has removed it. */
    void awaitAbsence(String id) throws InterruptedException {
        StoredVm vm = node.store().find(id);
        for (int polls = 0; !awaitIfRemoved(id, vm); polls++) {
            pause(polls);
        }
    }

    /**
     * Waits for an automatic removal that is in progress; returns whether the container is gone.
     */
    boolean awaitIfRemoved(String id, @Nullable StoredVm vm) throws InterruptedException {
        boolean gone = isGone(vm);
        for (int polls = 0; removing.contains(id); polls++) {
            pause(polls);
            gone = isGone(vm);
        }
        return gone;
    }

    /** Most removals take a few milliseconds. */
    private static void pause(int polls) throws InterruptedException {
        TimeUnit.MILLISECONDS.sleep(Math.min(1 + polls / 8, POLL_MILLIS));
    }

    private static boolean isGone(@Nullable StoredVm vm) {
        return vm == null || Files.notExists(vm.folder()) || vm.place().hidden();
    }
}
