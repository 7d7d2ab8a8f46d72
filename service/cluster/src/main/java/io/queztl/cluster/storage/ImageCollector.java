package io.queztl.cluster.storage;

import io.queztl.api.spec.SharedRoot;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.cluster.member.Cluster;
import io.queztl.cluster.member.ClusterPart;
import io.queztl.cluster.state.ClusterState;
import io.queztl.cluster.state.VolumeChange;
import io.queztl.cluster.state.Volumes;
import io.queztl.images.disk.CephException;
import io.queztl.images.disk.RbdName;
import io.queztl.linux.Reasons;
import io.queztl.store.vm.StoredVm;
import io.queztl.vmm.config.DiskConfig;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;

/**
 * Deletes the images on RBD that the state has given up, and gives up those whose creation has
 * failed and the bases that are long unused. Every step can be repeated, by any member.
 */
public final class ImageCollector implements ClusterPart {
    /** How long a base stays after its last clone, for the next VM of that image. */
    private static final Duration BASE_RETENTION = Duration.ofHours(1);

    /** How long the leader leaves a deletion to the member that asked for it. */
    private static final Duration HELP_AFTER = Duration.ofMinutes(1);

    private static final Duration RETRY = Duration.ofSeconds(10);

    private final Cluster cluster;
    private final CephImages images;

    // By location, in System.nanoTime; only the part's thread uses these.
    private final Map<String, Long> unusedSince = new HashMap<>();
    private final Map<String, Long> deletingSince = new HashMap<>();
    private final Map<String, Failure> failures = new HashMap<>();

    /** The last attempt to delete an image. */
    private record Failure(long nanos, String reason) {}

    /** Creates the part of a member. */
    public ImageCollector(Cluster cluster, CephImages images) {
        this.cluster = cluster;
        this.images = images;
    }

    @Override
    public void reconcile(ClusterState state) throws InterruptedException {
        Map<String, Volumes.Image> all = state.volumes().images();
        deletingSince.keySet().retainAll(all.keySet());
        failures.keySet().retainAll(all.keySet());
        if (all.isEmpty()) {
            return;
        }
        boolean leader = cluster.store().leadership() != null;
        try {
            for (Map.Entry<String, Volumes.Image> each : all.entrySet()) {
                String location = each.getKey();
                Volumes.Image image = each.getValue();
                boolean own = image.node().equals(cluster.self());
                if (image.stage() == Volumes.Stage.CREATING
                        && (own
                                ? isLeftOver(location, image)
                                : leader && !state.members().containsKey(image.node()))) {
                    cluster.store().commit(new VolumeChange.AbandonImage(location, cluster.self()));
                } else if (image.stage() == Volumes.Stage.DELETING
                        && (own || leader && hasLasted(deletingSince, location, HELP_AFTER))) {
                    delete(location);
                }
            }
            retireBases(leader ? state.volumes().unusedBases() : Set.of());
        } catch (CommandException e) {
            if (e.code() != ErrorCode.UNAVAILABLE) {
                throw e;
            }
        }
    }

    /** After {@code cluster recover}, the state may lack the record of a VM that exists. */
    private boolean isLeftOver(String location, Volumes.Image image) {
        return !images.isInFlight(location)
                && (image.use() != Volumes.Use.ROOT
                        || !(cluster.local().store().folder(image.key()) instanceof StoredVm vm)
                        || isOfFailedMove(location, image, vm));
    }

    /** Only the root of a move is no clone. */
    private boolean isOfFailedMove(String location, Volumes.Image image, StoredVm vm) {
        try {
            return image.base() == null
                    && !(SharedRoot.of(VmSpecJson.read(vm.description(), cluster.home()))
                                    instanceof DiskConfig root
                            && root.location().equals(location));
        } catch (CommandException e) {
            return false; // a damaged VM keeps all
        }
    }

    private static boolean hasLasted(Map<String, Long> since, String location, Duration time) {
        long now = System.nanoTime();
        return now - since.computeIfAbsent(location, _ -> now) >= time.toNanos();
    }

    private void retireBases(Set<String> unused) throws InterruptedException {
        unusedSince.keySet().retainAll(unused);
        for (String location : unused) {
            if (hasLasted(unusedSince, location, BASE_RETENTION)) {
                cluster.store().commit(new VolumeChange.RetireBase(location, cluster.self()));
            }
        }
    }

    private void delete(String location) throws InterruptedException {
        Failure last = failures.get(location);
        if (last != null && System.nanoTime() - last.nanos() < RETRY.toNanos()) {
            return;
        }
        if (!(cluster.store().latest().volumes().images().get(location)
                        instanceof Volumes.Image image
                && image.stage() == Volumes.Stage.DELETING)) {
            return;
        }
        try {
            images.ceph().remove(RbdName.parse(location), true, _ -> {});
        } catch (IOException e) {
            String reason = Reasons.withFile(e);
            boolean repeated = last != null && last.reason().equals(reason);
            boolean missing =
                    e instanceof CephException known
                            && known.kind() == CephException.Kind.NOT_FOUND;
            // A creation that has timed out may complete when Ceph returns, so one look is not
            // enough.
            if (!missing || !repeated) {
                failures.put(location, new Failure(System.nanoTime(), reason));
                if (!missing && !repeated) {
                    cluster.log().warn("an unused disk is deleted later: " + reason);
                }
                return;
            }
        }
        cluster.store().commit(new VolumeChange.ForgetImage(location));
    }

    @Override
    public void close() {}
}
