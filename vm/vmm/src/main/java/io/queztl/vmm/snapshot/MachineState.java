package io.queztl.vmm.snapshot;

import java.nio.ByteBuffer;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.SequencedMap;

/**
 * A machine's complete state except its memory.
 *
 * @param nanos the time on its clock
 * @param parts the state of each part by name, in restore order
 */
public record MachineState(long nanos, SequencedMap<String, Record> parts) {
    /** Keeps its own copy of the map. */
    public MachineState {
        parts = Collections.unmodifiableSequencedMap(new LinkedHashMap<>(parts));
    }

    /** An equal one that has no object in common with this: as if a file had been between. */
    public MachineState copy() {
        SequencedMap<String, Record> copies = new LinkedHashMap<>();
        parts.forEach((name, state) -> {
            ByteBuffer bytes = ByteBuffer.wrap(StateWriter.write(state));
            copies.put(name, StateBinder.record(state.getClass(), StateReader.read(bytes)));
        });
        return new MachineState(nanos, copies);
    }
}
