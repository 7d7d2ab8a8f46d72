package io.queztl.cluster.failover;

import io.queztl.cluster.migration.Migration;
import io.queztl.cluster.state.MigrationChange;
import io.queztl.cluster.state.VmRecord;
import io.queztl.store.vm.Place;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** A live migration in a {@link SimWorld}, up to the point where the real reconcilers take over. */
final class SimMigration {
    private final SimWorld world;
    private final SimNode source;
    private final SimNode target;
    private final SimHost.Folder from;
    private final Migration migration;

    private SimMigration(SimWorld world, SimHost.Folder from, Migration migration) {
        this.world = world;
        this.from = from;
        this.migration = migration;
        source = world.node(migration.source());
        target = world.node(migration.target());
    }

    /** Returns the migration that a VM's record has. */
    static Migration of(VmRecord vm) {
        VmRecord.Migration moving = Objects.requireNonNull(vm.migration());
        return new Migration(moving.id(), vm.id(), vm.node(), moving.target(), moving.epoch());
    }

    /** Begins to migrate a running VM, if its node and the target can. */
    static void begin(SimWorld world, SimVm vm, SimNode target) {
        SimNode source = vm.owner();
        SimHost.Folder from = source.host.folder(vm.id);
        if (from == null
                || !from.isIdle()
                || from.runner == null
                || !source.isAwake()
                || target.host.readOnly
                || !world.answers(source, target)
                || target.host.folder(vm.id) != null) {
            return;
        }
        long epoch = vm.record().epoch() + 1;
        source.commit(
                new MigrationChange.BeginMigration(
                        vm.id,
                        source.name,
                        new VmRecord.Migration("m" + world.now, target.name, epoch)));
        source.coordinate(vm.id, new SimMigration(world, from, of(vm.record()))::prepare);
    }

    private void prepare() throws Exception {
        source.reach(target.name)
                .asTarget(
                        migration,
                        () -> {
                            Place place =
                                    new Place(
                                            migration.epoch(),
                                            Place.State.ARRIVING,
                                            migration.id());
                            SimHost.Folder to = target.host.create(from.vm, place);
                            to.lineage = from.lineage;
                            to.suspect = from.suspect;
                            to.launch();
                        });
        source.coordinate(migration.vm(), this::send);
    }

    private void send() {
        if (from.runner != null
                && from.place.state() == Place.State.HERE
                && from.place.epoch() < migration.epoch()) {
            from.place = new Place(migration.epoch(), Place.State.LEAVING, migration.id());
            from.sending = true;
            later(source, this::switchOver);
        }
    }

    private void later(SimNode node, SimWorld.Action step) {
        world.after(
                world.between(0, 500 * SimWorld.MILLI) + world.latency(),
                () -> {
                    if (node.host.isFrozen()) {
                        later(node, step);
                    } else {
                        step.run();
                    }
                });
    }

    private boolean isSending() {
        return source.host.isSending(migration.vm(), migration.id());
    }

    private SimHost.@Nullable Folder arrival() {
        return target.host.folder(migration.vm()) instanceof SimHost.Folder folder
                        && migration.id().equals(folder.place.migration())
                ? folder
                : null;
    }

    private void switchOver() {
        if (isSending() && from.runner != null && from.runner.writing) {
            source.host.finishWrite(from, from.runner);
        }
        SimVm.Runner runner = from.runner;
        if (!isSending() || runner == null) {
            return;
        }
        if (!(arrival() instanceof SimHost.Folder to)
                || to.runner == null
                || !world.linked(source, target)) {
            from.resume();
            return;
        }
        to.runner.writes = runner.writes;
        to.wanted = from.wanted;
        to.data = from.data;
        from.vm.release(runner);
        later(target, this::go);
    }

    private void go() {
        if (arrival() instanceof SimHost.Folder to && to.verdict == null && to.runner != null) {
            to.verdict = true;
            to.unique = from.unique;
            from.unique = false;
            world.count("handed over");
            if (!from.vm.resume(to.runner)) {
                to.end();
            }
            later(target, () -> target.host.settle(migration.vm(), migration.id()));
            if (world.mishap(50)) {
                world.after(world.between(0, SimWorld.SECOND), () -> world.strike(target));
            }
        }
        later(source, this::finish);
    }

    /** Without the target's reply the source stays paused, and undecided. */
    private void finish() {
        if (!isSending()) {
            return;
        }
        from.sending = false;
        if (world.linked(source, target)
                && !target.host.isFrozen()
                && !world.mishap(50)
                && arrival() instanceof SimHost.Folder to
                && to.runner != null
                && to.runner.runsGuest) {
            from.place = from.place.with(Place.State.LEFT);
            from.end();
        } else {
            world.count("undecided");
        }
    }
}
