package io.queztl.cluster.state;

/** A change of the {@link Groups}. */
public non-sealed interface GroupChange extends Change {
    @Override
    default int version() {
        return 2;
    }
}
