package io.queztl.cluster.migration;

import io.queztl.store.vm.Place;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** The folder and the runner of one VM on one node, with the promises of the real ones. */
final class SimulatedNode implements VmCopies {
    /** The state of the node's runner. */
    enum Runner {
        NONE,
        RUNNING,
        /** The target before "go". */
        WAITING,
        /** The source before "go"; its guest runs. */
        SENDING,
        /** The source after "go", waiting for the reply. */
        SWITCHING,
        /** The source after "go", having given up on the reply. */
        UNDECIDED
    }

    final String name;
    final Map<String, Boolean> verdicts = new HashMap<>();
    private final Set<String> closed = new HashSet<>();
    @Nullable Place place;
    Runner runner = Runner.NONE;

    /** The migration whose "go" is on its way to this node. */
    @Nullable String go;

    /** How many of the guest's writes the disk has. */
    int writes;

    SimulatedNode(String name) {
        this.name = name;
    }

    Place.@Nullable State state() {
        return place == null ? null : place.state();
    }

    private boolean isIn(String migration) {
        return place != null && migration.equals(place.migration());
    }

    /** Returns whether the guest runs here, or could be started. */
    boolean owns() {
        return state() == Place.State.HERE || runner == Runner.RUNNING || runner == Runner.SENDING;
    }

    void resume() {
        place = new Place(Objects.requireNonNull(place).epoch(), Place.State.HERE, null);
        runner = runner == Runner.NONE ? Runner.NONE : Runner.RUNNING;
    }

    void release() {
        place = Objects.requireNonNull(place).with(Place.State.LEFT);
        runner = Runner.NONE;
    }

    @Override
    public Map<String, Place> places() {
        return place == null ? Map.of() : Map.of(TestStates.VM, place);
    }

    @Override
    public @Nullable Place place(String vm) {
        return place;
    }

    @Override
    public boolean isSending(String vm, String migration) {
        return isIn(migration) && (runner == Runner.SENDING || runner == Runner.SWITCHING);
    }

    @Override
    public boolean cancel(String vm, String migration) {
        if (isIn(migration) && runner == Runner.SENDING) {
            resume();
        }
        return state() == Place.State.HERE;
    }

    @Override
    public boolean settle(String vm, String migration) {
        if (place == null) {
            return false;
        }
        boolean ran = verdicts.computeIfAbsent(migration, _ -> false);
        if (isIn(migration) && place.state() == Place.State.ARRIVING) {
            if (ran) {
                place = place.with(Place.State.HERE);
            } else {
                runner = Runner.NONE;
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
    public void keep(String vm, Place old) {
        resume();
    }

    @Override
    public boolean discard(String vm, Place old) {
        place = null;
        runner = Runner.NONE;
        verdicts.clear();
        return true;
    }
}
