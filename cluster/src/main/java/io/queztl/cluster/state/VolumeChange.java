package io.queztl.cluster.state;

/** A change of the {@link Volumes}. */
public non-sealed interface VolumeChange extends Change {
    @Override
    default int version() {
        return 2;
    }
}
