package io.queztl.cluster.state;

/** A change of the {@link Checkpoints}. */
public non-sealed interface CheckpointChange extends Change {
    @Override
    default int version() {
        return 2;
    }
}
