package io.queztl.docker.cluster;

import io.queztl.api.Node;
import io.queztl.api.VmEvent;
import io.queztl.api.control.Follower;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.docker.cluster.ClusterEngines.Placement;
import io.queztl.docker.http.DockerException;
import io.queztl.linux.Log;
import java.io.IOException;
import java.time.Instant;
import java.util.HashSet;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Finds the engine that has a container now, this node's or another's, and follows the container
 * through migrations.
 */
public final class Engines {
    private static final int POLL_MILLIS = 20;

    /** The pause before a long request asks an unreachable node again. */
    private static final int RETRY_MILLIS = 500;

    /** How long a request waits for a container that is between two nodes. */
    private static final int HAND_OVER_SECONDS = 30;

    private final Engine local;
    private final ClusterEngines cluster;
    private final MigratedContainers migrated;

    /**
     * A container and its engine.
     *
     * @param node null for this node
     */
    public record Located(Engine engine, ContainerState state, @Nullable String node) {}

    /** The engines of this node and of its cluster. */
    public Engines(Engine local, ClusterEngines cluster) {
        this.local = local;
        this.cluster = cluster;
        migrated = new MigratedContainers(cluster);
    }

    /** Returns a node whose calls reach every VM. */
    public Node node() {
        return cluster.node();
    }

    /** Like {@link Node#watch}, for the VMs of this node and those that have migrated from it. */
    public void watch(Instant from, Consumer<VmEvent> listener, Follower follower)
            throws IOException, InterruptedException {
        // Collected over time: a VM's record may be gone before the event of its removal arrives.
        Set<String> away = new HashSet<>();
        Runnable collect = () -> cluster.migrated().forEach(each -> away.add(each.id()));
        collect.run();
        cluster.node()
                .watch(
                        from,
                        event -> {
                            boolean here =
                                    event.node() == null || event.node().equals(cluster.self());
                            if (!here && !away.contains(event.id())) {
                                collect.run();
                            }
                            if (here || away.contains(event.id())) {
                                listener.accept(event);
                            }
                        },
                        () -> {
                            collect.run();
                            return follower.wantsMore();
                        });
    }

    /** Finds one of this engine's containers by name, id or id prefix. */
    public Located get(String name) throws DockerException, InterruptedException {
        ContainerState here = local.find(name);
        if (here != null) {
            return new Located(local, here, null);
        }
        Placement away = migrated.find(name);
        Located found = away == null ? null : locate(away.id());
        if (found == null) {
            throw new DockerException(
                    DockerException.NOT_FOUND, "No such container: %s".formatted(name));
        }
        return found;
    }

    /** Like {@link #get}, but null unless the container is on another node. */
    public @Nullable Located findElsewhere(String name) throws InterruptedException {
        Placement away = migrated.find(name);
        Located found = away == null || local.find(name) != null ? null : locate(away.id());
        return found == null || found.node() == null ? null : found;
    }

    /**
     * Finds a container by its id; null if it has been removed.
     *
     * @throws CommandException if its node does not answer
     */
    public @Nullable Located locate(String id) throws InterruptedException {
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(HAND_OVER_SECONDS);
        while (true) {
            Placement placement = cluster.placement(id);
            ContainerState here = local.find(id);
            if (here != null) {
                return new Located(local, here, null);
            }
            Located found = placement == null ? null : ask(placement);
            if (found != null) {
                return found;
            }
            boolean migrating = placement != null && placement.migrating();
            if (!migrating && Objects.equals(placement, cluster.placement(id))) {
                return null;
            }
            if (placement != null && System.nanoTime() - deadline > 0) {
                throw new CommandException(
                        ErrorCode.CONFLICT,
                        "container '%s' is between two nodes; see 'queztl cluster status'."
                                .formatted(placement.name()));
            }
            TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
        }
    }

    private @Nullable Located ask(Placement placement) {
        CommandException failure = null;
        for (String node : placement.otherNodes()) {
            try {
                Engine engine = cluster.engine(node);
                ContainerState state = engine.find(placement.id());
                if (state != null) {
                    return new Located(engine, state, node);
                }
            } catch (CommandException e) {
                failure = e;
            }
        }
        if (failure != null) {
            throw failure;
        }
        return null;
    }

    /** One part of a long request, which lasts while the container stays on one node. */
    @FunctionalInterface
    public interface Attempt<T> {
        /** Returns the request's result, or null if the container has left the engine. */
        @Nullable T on(Engine engine) throws IOException, InterruptedException;
    }

    /**
     * Repeats an attempt on each engine that a container migrates to. If the connection to another
     * node fails, as when its daemon restarts, this waits for the node until it is interrupted.
     *
     * @return null if the container is removed first
     */
    public <T> @Nullable T follow(Located first, Attempt<T> attempt)
            throws IOException, InterruptedException {
        for (Located at = first; at != null; at = relocate(first.state().id())) {
            try {
                T result = attempt.on(at.engine());
                if (result != null) {
                    return result;
                }
                TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
            } catch (IOException | CommandException e) {
                if (at.node() == null && local.find(first.state().id()) != null) {
                    throw e;
                }
                Log.debug(Engines.class, "a request to the engine of a container", e);
                TimeUnit.MILLISECONDS.sleep(RETRY_MILLIS);
            }
        }
        return null;
    }

    private @Nullable Located relocate(String id) throws InterruptedException {
        while (true) {
            try {
                return locate(id);
            } catch (CommandException e) {
                TimeUnit.MILLISECONDS.sleep(RETRY_MILLIS);
            }
        }
    }

    /**
     * Waits for the end of a run on any node, and returns its exit status; 0 if the container is
     * removed before it has run.
     */
    public int awaitExit(Located container, long before) throws IOException, InterruptedException {
        String id = container.state().id();
        return Objects.requireNonNullElse(
                this.<Integer>follow(container, engine -> engine.awaitExit(id, before)), 0);
    }

    /** Waits until a container is on no node any more. */
    public void awaitRemoval(Located container) throws IOException, InterruptedException {
        follow(
                container,
                engine -> {
                    engine.awaitAbsence(container.state().id());
                    return null;
                });
    }
}
