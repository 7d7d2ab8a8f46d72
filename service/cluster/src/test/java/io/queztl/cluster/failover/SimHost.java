package io.queztl.cluster.failover;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.cluster.migration.TestReconciler;
import io.queztl.cluster.state.ClusterState;
import io.queztl.store.checkpoint.Lineage;
import io.queztl.store.cluster.Lease;
import io.queztl.store.cluster.LeaseCheck;
import io.queztl.store.vm.Place;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** What a simulated node has apart from its daemon: a clock, a lease file, folders and runners. */
final class SimHost implements TestReconciler.Copies {
    /** The folder of a VM, and the process that has locked it. */
    final class Folder {
        final SimVm vm;
        Place place;
        boolean wanted;
        SimVm.@Nullable Runner runner;

        SimData data;
        Lineage lineage = Lineage.NONE;

        /** Whether it is from a backup, or could not store its lineage. */
        boolean suspect;

        /** Whether it has writes that no other folder has. */
        boolean unique;

        /** Whether its runner is the source of a migration, and has not given up on it. */
        boolean sending;

        /** At the target of a migration: whether the guest has run here. */
        @Nullable Boolean verdict;

        Folder(SimVm vm, Place place) {
            this.vm = vm;
            this.place = place;
            data = vm.empty;
        }

        /** Returns what a backup has of it. */
        Folder backup() {
            Folder copy = new Folder(vm, place);
            copy.wanted = wanted;
            copy.verdict = verdict;
            copy.data = data;
            copy.lineage = lineage;
            copy.suspect = true;
            return copy;
        }

        /** Starts a process, which does not run the guest yet. */
        SimVm.Runner launch() {
            SimVm.Runner started =
                    new SimVm.Runner(
                            new LeaseCheck(
                                    vm.id,
                                    place.epoch(),
                                    SimHost.this::clock,
                                    () -> vm.failsOver ? lease : vm.endlessLease));
            runner = started;
            vm.runners.add(started);
            return started;
        }

        void end() {
            vm.runners.remove(runner);
            runner = null;
            sending = false;
        }

        /** Makes the source of a migration the VM's own folder again. */
        void resume() {
            place = new Place(place.epoch(), Place.State.HERE, null);
            sending = false;
            if (runner != null && !runner.runsGuest && !vm.resume(runner)) {
                end();
            }
        }

        boolean isIdle() {
            return place.state() == Place.State.HERE && vm.record().migration() == null;
        }

        @Override
        public String toString() {
            return place + (wanted ? " wanted" : "") + (runner == null ? "" : " running");
        }
    }

    /** A node's files at some time. */
    private record Backup(
            List<Folder> folders,
            Map<String, SimCheckpoints.Copy> copies,
            Map<String, Long> fences,
            ClusterState state) {}

    @Nullable Lease lease;

    /** The checkpoints that it holds, and the lowest epochs that it accepts, by VM. */
    final Map<String, SimCheckpoints.Copy> copies = new TreeMap<>();

    final Map<String, Long> fences = new TreeMap<>();

    /** Whether a leader has confirmed its state since it booted. */
    boolean confirmed;

    boolean readOnly;

    private @Nullable Backup backup;

    /** The folders on a disk that is not mounted. */
    private final List<Folder> unmounted = new ArrayList<>();

    private final SimWorld world;
    private final Map<String, Folder> folders = new TreeMap<>();
    private final Set<String> closed = new HashSet<>();

    /** Clocks differ by up to 2 %, which a grace's margin still covers. */
    private final double rate;

    private long booted;
    private long frozenUntil;

    SimHost(SimWorld world) {
        this.world = world;
        rate = world.random.nextDouble(0.99, 1.01);
        booted = -world.between(0, 1000 * SimWorld.SECOND);
    }

    long clock() {
        return (long) ((world.now - booted) * rate);
    }

    @Nullable Folder folder(String vm) {
        return folders.get(vm);
    }

    Folder create(SimVm vm, Place place) {
        Folder folder = new Folder(vm, place);
        assertThat(folders.put(vm.id, folder)).as("an earlier folder").isNull();
        return folder;
    }

    void setAside(Folder folder) {
        folder.end();
        folders.remove(folder.vm.id);
        folder.vm.aside.add(folder.data);
        world.count("set aside");
    }

    void backUp(ClusterState state) {
        backup =
                new Backup(
                        folders.values().stream().map(Folder::backup).toList(),
                        Map.copyOf(copies),
                        Map.copyOf(fences),
                        state);
    }

    /** Replaces the files of a host that is off by its backup, and returns the state in that. */
    ClusterState restore() {
        Backup old = requireNonNull(backup);
        folders.clear();
        unmounted.clear();
        old.folders().forEach(folder -> folders.put(folder.vm.id, folder.backup()));
        old.folders().forEach(folder -> folder.vm.forgetStop());
        copies.putAll(old.copies());
        fences.clear();
        fences.putAll(old.fences());
        world.count("restored");
        return old.state();
    }

    /** Takes the disk with the folders from a host that is off. */
    void unmount() {
        unmounted.addAll(folders.values());
        folders.clear();
        world.count("unmounted");
    }

    /** Mounts it again, unless the empty folder beneath it has come into use. */
    void mount() {
        if (folders.isEmpty()) {

            unmounted.forEach(folder -> folders.put(folder.vm.id, folder.backup()));
        }
        unmounted.clear();
    }

    /** Makes the disk read-only, which ends the guests. */
    void failDisk() {
        readOnly = true;
        folders.values().forEach(Folder::end);
        world.count("read-only");
    }

    /** Returns whether the lease file says that a VM is wanted, or that it is not. */
    boolean shows(String vm, boolean wanted) {
        return lease != null
                && lease.vms().get(vm) instanceof Lease.Grant grant
                && grant.wanted() == wanted;
    }

    void freeze(long duration) {
        frozenUntil = world.now + duration;
    }

    boolean isFrozen() {
        return world.now < frozenUntil;
    }

    void reboot() {
        folders.values().forEach(Folder::end);
        lease = null;
        closed.clear();
        confirmed = false;
        booted = world.now;
    }

    /** Starts a VM's process, which boots only with a lease. */
    void start(Folder folder) {
        if (!readOnly
                && folder.runner == null
                && folder.wanted
                && folder.place.state() == Place.State.HERE) {
            SimVm.Runner runner = folder.launch();
            if (!runner.check.holds() || !folder.vm.boot(runner)) {
                folder.end();
            }
        }
    }

    /** Each runner writes, or watches its lease. A write lands one turn after its check. */
    void runProcesses() {
        for (Folder folder : isFrozen() ? List.<Folder>of() : folders.values()) {
            SimVm.Runner runner = folder.runner;
            if (runner == null) {
                continue;
            }
            if (runner.writing) {
                finishWrite(folder, runner);
            } else if (runner.check.holds()) {
                runner.writing = runner.runsGuest;
            } else if (runner.check.refresh().ends(folder.place.state())) {
                world.count("fenced itself");
                folder.end();
            }
        }
    }

    void finishWrite(Folder folder, SimVm.Runner runner) {
        folder.unique = true;
        folder.data = folder.data.written();
        if (!folder.vm.write(runner)) {
            folder.end();
        }
    }

    // ---- for the reconciler of migrations

    @Override
    public Map<String, Place> places() {
        Map<String, Place> places = new TreeMap<>();
        folders.forEach((vm, folder) -> places.put(vm, folder.place));
        return places;
    }

    @Override
    public @Nullable Place place(String vm) {
        return folder(vm) instanceof Folder folder ? folder.place : null;
    }

    @Override
    public boolean isSending(String vm, String migration) {
        return folder(vm) instanceof Folder folder
                && folder.sending
                && migration.equals(folder.place.migration());
    }

    @Override
    public boolean cancel(String vm, String migration) {
        if (isSending(vm, migration)
                && folder(vm) instanceof Folder folder
                && folder.runner != null
                && folder.runner.runsGuest) {
            folder.resume();
            return true;
        }
        return false;
    }

    @Override
    public boolean settle(String vm, String migration) {
        if (!(folder(vm) instanceof Folder folder) || !migration.equals(folder.place.migration())) {
            return false;
        }
        boolean ran = Boolean.TRUE.equals(folder.verdict);
        folder.verdict = ran;
        if (folder.place.state() == Place.State.ARRIVING) {
            if (ran) {
                folder.place = folder.place.with(Place.State.HERE);
            } else {
                folder.end();
            }
        }
        return ran;
    }

    @Override
    public void close(String migration) {
        closed.add(migration);
    }

    @Override
    public boolean isClosed(String migration) {
        return closed.contains(migration);
    }

    @Override
    public void forget(String migration) {
        closed.remove(migration);
    }

    @Override
    public void keep(String vm, Place place) {
        Objects.requireNonNull(folder(vm)).resume();
    }

    @Override
    public boolean discard(String vm, Place place) {
        Folder folder = Objects.requireNonNull(folder(vm));
        if (place.state() == Place.State.HERE) {
            setAside(folder);
        } else if (place.state() == Place.State.ARRIVING
                && settle(vm, String.valueOf(place.migration()))) {
            return false;
        } else if (folder.unique) {
            throw new AssertionError(
                    "the only folder with some writes of %s was deleted".formatted(vm));
        } else {
            folder.end();
            folders.remove(vm);
        }
        return true;
    }
}
