package io.queztl.cluster.view;

import io.queztl.api.Node;
import io.queztl.api.cluster.FailoverService;
import io.queztl.cluster.content.DataMoves;
import io.queztl.cluster.content.DataPeer;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.member.ClusterPart;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.storage.CephImages;
import io.queztl.cluster.storage.ImageCollector;
import io.queztl.cluster.storage.RbdVolumes;
import io.queztl.cluster.storage.RootDisks;
import io.queztl.cluster.storage.VolumeMirror;
import io.queztl.node.VmRegistry;
import io.queztl.store.cluster.MemberFile;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;

/** Serves this node's VMs to the other members, and keeps their records up to date. */
public final class ViewPart implements ClusterPart {
    private final Cluster cluster;
    private final OwnVms own;
    private final ClusterNode node;
    private final List<ClusterPart> storage;

    /** Adds the services of a member. */
    public ViewPart(Cluster cluster) {
        this.cluster = cluster;
        CephImages images = new CephImages(cluster);
        VolumeMirror mirror = new VolumeMirror(cluster);
        VolumeDirectory directory = new VolumeDirectory(cluster);
        storage = List.of(mirror, directory, new ImageCollector(cluster, images));
        own = new OwnVms(cluster, joined(cluster), new RootDisks(cluster, images));
        node =
                new ClusterNode(
                        cluster,
                        new ClusterVolumes(
                                cluster, new RbdVolumes(cluster, images), mirror, directory),
                        own);
        cluster.peerServer().add(Node.class, cluster.local());
        cluster.peerServer().add(VmOwner.class, own);
        cluster.peerServer().add(DataPeer.class, new DataMoves(cluster));
    }

    /** The member file is written when the node founds or joins its cluster. */
    private static Instant joined(Cluster cluster) {
        Path file = MemberFile.folder(cluster.home()).resolve("member.json");
        return Instant.ofEpochMilli(file.toFile().lastModified());
    }

    /** Returns the parts that follow the volumes, and the disks on RBD which this one creates. */
    public List<ClusterPart> storage() {
        return storage;
    }

    /** Returns what users can order of failover. */
    public FailoverService failovers() {
        return new FailoverRequests(cluster);
    }

    /** Returns the node that reaches all VMs of the cluster. */
    public Node node() {
        return node;
    }

    /**
     * Returns what gives one new VM of this node its record, under an id that the caller has
     * chosen.
     */
    public VmRegistry registry(String id) {
        return own.registry(() -> id, cluster.self(), false);
    }

    @Override
    public void reconcile(ClusterState state) throws InterruptedException {
        own.reconcile();
    }

    @Override
    public void checkLeave(String member) throws IOException, InterruptedException {
        OnlyCopies.requireNone(cluster, member);
    }

    @Override
    public void close() {
        cluster.peerServer().remove(VmOwner.class);
        cluster.peerServer().remove(DataPeer.class);
        cluster.peerServer().remove(Node.class);
    }
}
