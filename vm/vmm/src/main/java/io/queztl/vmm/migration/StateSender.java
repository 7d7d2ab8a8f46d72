package io.queztl.vmm.migration;

import io.queztl.vmm.snapshot.MachineState;
import io.queztl.vmm.snapshot.StateDelta;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Sends machine states, each as its differences from the one before. */
final class StateSender {
    private final FrameStream stream;
    private final List<String> names;
    private final @Nullable Record[] sent;

    /**
     * @param names of the parts, as in the offer
     */
    StateSender(FrameStream stream, List<String> names) {
        this.stream = stream;
        this.names = names;
        sent = new Record[names.size()];
    }

    /**
     * Sends the parts that have changed, and then the frame that says what the state is for.
     *
     * @param more the frame's fields after the clock
     */
    void send(MachineState state, FrameType purpose, byte[] more) throws IOException {
        for (int i = 0; i < sent.length; i++) {
            Record part = Objects.requireNonNull(state.parts().get(names.get(i)));
            if (!part.equals(sent[i])) {
                byte[] bytes = StateDelta.encode(part, sent[i]);
                stream.write(
                        FrameType.PART,
                        FrameStream.fields().putInt(i),
                        MemorySegment.ofArray(bytes));
                sent[i] = part;
            }
        }
        stream.write(purpose, FrameStream.fields().putLong(state.nanos()).put(more));
        stream.flush();
    }
}
