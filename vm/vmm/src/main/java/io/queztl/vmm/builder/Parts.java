package io.queztl.vmm.builder;

import io.queztl.machine.state.Snapshottable;
import io.queztl.vmm.snapshot.MachineState;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SequencedMap;

/**
 * The parts of a machine that have state, by name, in the order in which they are restored: the
 * order in which they are added. The order matters, because a restored device sets its interrupt
 * line and arms its timer. The parts that receive those signals therefore come after it:
 *
 * <pre>
 *   devices ──▶ PCI bridge ──▶ interrupt controllers ──▶ vCPUs ──▶ their local APICs
 * </pre>
 *
 * <p>Guest memory comes before all of them: a restored virtqueue reads it.
 */
final class Parts {
    /** The name of the first part after the PCI devices. */
    static final String AFTER_DEVICES = "reset";

    /** Replaced, not changed, once the machine runs. */
    private volatile SequencedMap<String, Snapshottable<?>> all = new LinkedHashMap<>();

    <P extends Snapshottable<?>> P add(String name, P part) {
        if (all.putIfAbsent(name, part) != null) {
            throw new IllegalStateException("duplicate part name " + name);
        }
        return part;
    }

    /** Adds a part of a PCI device, also to a complete machine. */
    void addOfDevice(String name, Snapshottable<?> part) {
        if (!all.containsKey(AFTER_DEVICES)) {
            add(name, part);
            return;
        }
        SequencedMap<String, Snapshottable<?>> more = new LinkedHashMap<>();
        all.forEach((other, each) -> {
            if (other.equals(AFTER_DEVICES)) {
                more.put(name, part);
            }
            more.put(other, each);
        });
        all = more;
    }

    /** Removes the parts of a disk or a network interface. */
    void removeDevice(String device) {
        SequencedMap<String, Snapshottable<?>> fewer = new LinkedHashMap<>(all);
        fewer.keySet().removeIf(name -> name.equals(device) || name.startsWith(device + "."));
        all = fewer;
    }

    /** Returns a state for each part: the known one, or else its present one. */
    SequencedMap<String, Record> completed(Map<String, Record> known) {
        SequencedMap<String, Record> states = new LinkedHashMap<>();
        all.forEach((name, part) ->
                states.put(name, Objects.requireNonNullElseGet(known.get(name), part::state)));
        return states;
    }

    /** Returns the states of all parts, in order; the machine must be paused. */
    SequencedMap<String, Record> states() {
        SequencedMap<String, Record> states = new LinkedHashMap<>();
        all.forEach((name, part) -> states.put(name, part.state()));
        return Collections.unmodifiableSequencedMap(states);
    }

    /**
     * Takes and compares states while the machine runs, only to warm up the JVM, which is ten times
     * slower the first time it runs code such as a deep comparison of records. To reach the last
     * component, the compared records must be equal but not identical.
     *
     * @param taken states that the caller has taken, of parts that cannot be read now
     */
    void rehearse(Map<Snapshottable<?>, Record> taken) {
        SequencedMap<String, Record> states = new LinkedHashMap<>();
        all.forEach((name, part) -> {
            Record state = taken.get(part);
            states.put(name, state == null ? part.state() : state);
        });
        MachineState now = new MachineState(0, states);
        boolean _ = now.copy().equals(now);
    }

    /** The names of all parts, in order. */
    List<String> names() {
        return List.copyOf(all.keySet());
    }

    /** What the state of each part is. */
    Map<String, Class<? extends Record>> types() {
        Map<String, Class<? extends Record>> types = new HashMap<>();
        all.forEach((name, part) -> types.put(name, part.state().getClass()));
        return types;
    }

    /**
     * Restores all parts.
     *
     * @throws IllegalArgumentException if a part has no state there, or cannot have the one it has,
     *     or one is of a part that does not exist
     */
    void restore(Map<String, ? extends Record> states) {
        for (String name : states.keySet()) {
            if (!all.containsKey(name)) {
                throw new IllegalArgumentException("this machine has no " + name);
            }
        }
        all.forEach((name, part) -> {
            Record state = states.get(name);
            if (state == null) {
                throw new IllegalArgumentException("the state of " + name + " is missing");
            }
            restore(name, part, state);
        });
    }

    /** Resets all parts to their states after power-on. */
    void reset(Map<String, ? extends Record> powerOn) {
        all.forEach((name, part) -> reset(part, Objects.requireNonNull(powerOn.get(name))));
    }

    private static <S extends Record> void reset(Snapshottable<S> part, Record powerOn) {
        @SuppressWarnings("unchecked") // it is of this part
        S own = (S) powerOn;
        part.reset(own);
    }

    private static <S extends Record> void restore(
            String name, Snapshottable<S> part, Record state) {
        try {
            @SuppressWarnings("unchecked") // a wrong one fails in the bridge method's cast
            S own = (S) state;
            part.restore(own);
        } catch (RuntimeException e) {
            // States come from files: whatever is wrong in one shows only here.
            throw new IllegalArgumentException(
                    "the state of %s is invalid (%s)".formatted(name, e.getMessage()), e);
        }
    }
}
