package io.queztl.cluster.migration;

import io.queztl.api.StopOptions;
import io.queztl.api.migration.MigrationIds;
import io.queztl.api.resource.VolumeService;
import io.queztl.base.CommandException;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.base.process.Failpoints;
import io.queztl.cluster.member.Cluster;
import io.queztl.guests.oci.RootDisk;
import io.queztl.linux.DurableFiles;
import io.queztl.node.migration.MigrationEndpoint;
import io.queztl.store.vm.AsideStore;
import io.queztl.store.vm.Place;
import io.queztl.store.vm.StoredDefinition;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmLock;
import io.queztl.store.vm.VmStore;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** The real {@link VmCopies}: this node's VM store and runners. */
final class StoredCopies implements VmCopies {
    private final Cluster cluster;
    private final VmStore vms;
    private final MigrationEndpoint endpoint;

    StoredCopies(Cluster cluster, MigrationEndpoint endpoint) {
        this.cluster = cluster;
        vms = cluster.local().store();
        this.endpoint = endpoint;
    }

    @Override
    public Map<String, Place> places() {
        Map<String, Place> places = new HashMap<>();
        for (StoredVm vm : vms.folders()) {
            Place place = vm.place();
            if (place.migration() != null) {
                places.put(vm.id(), place);
            }
        }
        return places;
    }

    @Override
    public @Nullable Place place(String vm) {
        StoredVm stored = vms.folder(vm);
        return stored == null ? null : stored.place();
    }

    @Override
    public boolean isSending(String vm, String migration) throws InterruptedException {
        return endpoint.status(vm, migration).phase().active();
    }

    @Override
    public boolean cancel(String vm, String migration) throws InterruptedException {
        return endpoint.cancel(vm, migration);
    }

    @Override
    public boolean settle(String vm, String migration) throws IOException, InterruptedException {
        Failpoints.reach(cluster.home(), "daemon-target-settling");
        return endpoint.settle(vm, migration);
    }

    /** In the runtime folder: it outlives the daemon, and has room when the disk is full. */
    private Path closedFile(String migration) {
        return RuntimeFolder.of(cluster.home())
                .path()
                .resolve(".closed-" + MigrationIds.checked(migration));
    }

    @Override
    public void close(String migration) throws IOException {
        Files.write(closedFile(migration), new byte[0]);
    }

    @Override
    public boolean isClosed(String migration) {
        return Files.exists(closedFile(migration));
    }

    @Override
    public void forget(String migration) throws IOException {
        Files.deleteIfExists(closedFile(migration));
    }

    @Override
    public void keep(String vm, Place place) throws IOException, InterruptedException {
        if (place.state() == Place.State.LEAVING) {
            endpoint.finish(vm, Objects.requireNonNull(place.migration()), false);
        } else if (vms.folder(vm) instanceof StoredVm stored) {
            stored.place(place.with(Place.State.HERE));
        }
    }

    @Override
    public boolean discard(String vm, Place place) throws IOException, InterruptedException {
        StoredVm stored = vms.folder(vm);
        if (stored == null) {
            return true;
        }
        String migration = Objects.requireNonNull(place.migration());
        switch (place.state()) {
            case LEAVING -> endpoint.finish(vm, migration, true);
            case ARRIVING -> endpoint.settle(vm, migration);
            case HERE -> {
                setAside(stored, Belongings.read(stored, migration));
                return true;
            }
            case LEFT -> {}
        }
        if (stored.running() || !stored.place().hidden()) {
            return false;
        }
        Belongings belongings = Belongings.read(stored, migration);
        if (belongings != null) {
            delete(belongings);
        }
        vms.discard(stored);
        return true;
    }

    /** Ends a copy that has run here although the user gave the VM back to its source. */
    private void setAside(StoredVm vm, @Nullable Belongings belongings)
            throws IOException, InterruptedException {
        if (StoredDefinition.placement(vm).failsOver()) {
            VmLock.killHolder(vm);
        } else {
            cluster.local().stop(vm.id(), StopOptions.FORCE);
        }
        AsideStore.Copy copy =
                AsideStore.of(cluster.home())
                        .put(
                                vm,
                                "the VM belongs to another node, since its migration was cancelled by force",
                                belongings == null ? List.of() : belongings.volumes());
        cluster.log().warn(copy.notice());
    }

    private void delete(Belongings belongings) throws IOException {
        VolumeService volumes = cluster.local().volumes();
        for (String name : belongings.volumes()) {
            try {
                if (volumes.find(name) != null) {
                    volumes.remove(name);
                }
            } catch (CommandException e) {
                cluster.log().warn("a migrated volume is not deleted: " + e.getMessage());
            }
        }
        if (belongings.persistentDisk() instanceof String name) {
            DurableFiles.delete(RootDisk.persistentFile(name, cluster.home()));
        }
    }
}
