package io.queztl.docker.container;

import io.queztl.base.CommandException;
import io.queztl.base.DebugLog;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.volume.Volumes;
import io.queztl.node.LocalNode;
import java.nio.file.Files;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;

/**
 * Removes containers with {@code --rm}, and their anonymous volumes, when they exit. They are
 * persistent VMs rather than transient ones, because clients create, attach to and wait for them
 * before the start.
 */
final class AutoRemoval {
    private static final int POLL_MILLIS = 20;

    private final LocalNode node;
    private final Volumes volumes;

    /** The ids of the containers that are being removed, until their volumes are gone too. */
    private final Set<String> removing = ConcurrentHashMap.newKeySet();

    AutoRemoval(LocalNode node, Volumes volumes) {
        this.node = node;
        this.volumes = volumes;
    }

    /**
     * Removes a container at the end of its latest run, if it has {@code --rm} and has been
     * started.
     */
    void watch(Container container) throws DockerException {
        long run = container.runs();
        if (container.autoRemove() && run > 0) {
            List<String> anonymous = container.anonymousVolumes();
            Thread.ofVirtual()
                    .name("queztl-docker-rm")
                    .start(() -> remove(container, run, anonymous));
        }
    }

    private void remove(Container container, long run, List<String> anonymous) {
        try {
            node.awaitRun(container.vm(), run - 1);
            removing.add(container.id());
            node.remove(container.id(), false);
            anonymous.forEach(volumes::removeIfUnused);
        } catch (CommandException e) {
            // A client has removed it, or has started it again.
            DebugLog.ended(AutoRemoval.class, "a container with --rm", e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } finally {
            removing.remove(container.id());
        }
    }

    /** Waits until a container is gone, whichever client removes it. */
    void await(Container container) throws InterruptedException {
        while (!awaitIfRemoved(container)) {
            TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
        }
    }

    /**
     * Waits for an automatic removal that is in progress; returns whether the container is gone.
     */
    boolean awaitIfRemoved(Container container) throws InterruptedException {
        boolean gone = Files.notExists(container.vm().folder());
        while (removing.contains(container.id())) {
            TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
            gone = Files.notExists(container.vm().folder());
        }
        return gone;
    }
}
