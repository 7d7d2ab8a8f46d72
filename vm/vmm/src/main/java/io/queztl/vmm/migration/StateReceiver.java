package io.queztl.vmm.migration;

import io.queztl.machine.cpu.CpuState;
import io.queztl.vmm.builder.MigrationAccess;
import io.queztl.vmm.snapshot.MachineState;
import io.queztl.vmm.snapshot.StateDelta;
import java.nio.ByteBuffer;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SequencedMap;

/** Assembles the states that a {@link StateSender} sends, and restores them. */
final class StateReceiver {
    private final MigrationAccess machine;
    private final List<String> names;
    private final Map<String, Class<? extends Record>> types;
    private final SequencedMap<String, Record> parts = new LinkedHashMap<>();

    /**
     * @param names of the parts as in the offer, which has been checked against the machine
     */
    StateReceiver(MigrationAccess machine, List<String> names) {
        this.machine = machine;
        this.names = names;
        types = machine.partTypes();
    }

    void part(ByteBuffer payload) throws MigrationException {
        int index = payload.getInt();
        if (index < 0 || index >= names.size()) {
            throw MigrationException.malformed("there is no part " + index);
        }
        String name = names.get(index);
        try {
            parts.put(
                    name,
                    StateDelta.decode(
                            Objects.requireNonNull(types.get(name)), payload, parts.get(name)));
        } catch (IllegalArgumentException e) {
            throw new MigrationException(
                    "cannot read the state of %s: %s".formatted(name, e.getMessage()));
        }
    }

    /**
     * Restores all parts, not only the changed ones: restoring a device also changes the interrupt
     * controllers.
     *
     * @param payload begins with the clock
     */
    MachineState restore(ByteBuffer payload) throws MigrationException {
        long nanos = payload.getLong();
        if (nanos < 0) {
            throw MigrationException.malformed("the clock is negative");
        }
        MachineState state = new MachineState(nanos, parts);
        try {
            machine.restore(state);
        } catch (IllegalArgumentException e) {
            throw new MigrationException("cannot restore the VM: " + e.getMessage());
        }
        return state;
    }

    /** Restores a state that a later one replaces, to warm up the code and find errors early. */
    void rehearse(ByteBuffer payload) throws MigrationException {
        for (Record part : parts.values()) {
            // Under KVM these are delivered as messages, which no later restore takes back.
            if (part instanceof CpuState cpu
                    && (cpu.events().initPending() || cpu.events().startupVector() >= 0)) {
                return;
            }
        }
        restore(payload);
    }
}
