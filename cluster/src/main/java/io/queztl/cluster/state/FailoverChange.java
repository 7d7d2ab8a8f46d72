package io.queztl.cluster.state;

/** A change of the {@link Failovers}. */
public non-sealed interface FailoverChange extends Change {
    @Override
    default int version() {
        return 2;
    }
}
