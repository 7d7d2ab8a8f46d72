package io.queztl.cluster.group;

import io.queztl.api.GroupService;
import io.queztl.api.VmDefinition;
import io.queztl.base.CommandException;
import io.queztl.cluster.content.GuestSupply;
import io.queztl.cluster.group.Sighting.Condition;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.member.ClusterPart;
import io.queztl.cluster.state.ClusterState;
import io.queztl.node.VmRegistry;
import io.queztl.node.VmTemplate;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;

/** A node's own share of the groups: its members, their templates and their images. */
public final class GroupPart implements ClusterPart {
    private static final Duration STOP = Duration.ofSeconds(10);

    private final Cluster cluster;
    private final ExecutorService threads =
            Executors.newCachedThreadPool(
                    Thread.ofPlatform().daemon().name("queztl-group").factory());
    private final GroupImages images;
    private final Templates templates;
    private final LocalMembers members;
    private boolean cleaned;

    /**
     * Creates the part, and serves {@link GroupPeer}.
     *
     * @param registries admits a new VM with some id to this node
     */
    public GroupPart(Cluster cluster, Function<String, VmRegistry> registries) {
        this.cluster = cluster;
        images = new GroupImages(cluster);
        templates = new Templates(cluster, images, threads);
        members = new LocalMembers(cluster, templates, registries, threads);
        cluster.peerServer().add(GroupPeer.class, new Peer());
    }

    /** Returns the service for the daemon's clients. */
    public GroupService service() {
        return new ClusterGroups(cluster, images);
    }

    @Override
    public void reconcile(ClusterState state) throws IOException, InterruptedException {
        if (!state.members().containsKey(cluster.self())) {
            return;
        }
        if (!cleaned) {
            VmTemplate.deleteAbandoned(cluster.home());
            cleaned = true;
        }
        members.reconcile(state);
        templates.reconcile(state);
        images.release(state);
    }

    @Override
    public void close() {
        cluster.peerServer().remove(GroupPeer.class);
        threads.shutdownNow();
        try {
            boolean _ = threads.awaitTermination(STOP.toSeconds(), TimeUnit.SECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        templates.close();
    }

    private final class Peer implements GroupPeer {
        @Override
        public Map<String, Sighting> sightings(List<String> ids) {
            Map<String, Sighting> seen = new HashMap<>();
            for (String id : ids) {
                try {
                    seen.put(id, members.sighting(id));
                } catch (CommandException e) {
                    seen.put(id, Sighting.of(Condition.UNKNOWN, Symptoms.clause(e)));
                }
            }
            return seen;
        }

        @Override
        public VmDefinition supply(String node, VmDefinition vm)
                throws IOException, InterruptedException {
            return new GuestSupply(cluster).supply(node, vm, _ -> {});
        }
    }
}
