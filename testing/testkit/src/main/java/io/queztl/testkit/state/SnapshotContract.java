package io.queztl.testkit.state;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.machine.state.Snapshottable;
import org.junit.jupiter.api.Test;

/** What every part with a state must do: save, change, restore, save again, equal. */
public abstract class SnapshotContract<D extends Snapshottable<S>, S extends Record> {
    /** A device as after power-on. */
    protected abstract D create();

    /** Brings it to a state that differs from power-on wherever it can. */
    protected abstract void use(D device);

    /** Brings it to yet another state. */
    protected abstract void change(D device);

    @Test
    void restore_afterChange_givesTheSavedState() {
        D device = create();
        use(device);
        S saved = device.state();
        change(device);
        assertThat(device.state()).isNotEqualTo(saved);
        device.restore(saved);
        assertThat(device.state()).isEqualTo(saved);
    }

    @Test
    void restore_intoFreshDevice_givesTheSavedState() {
        D device = create();
        S fresh = device.state();
        use(device);
        S saved = device.state();
        assertThat(saved).isNotEqualTo(fresh);
        D other = create();
        other.restore(saved);
        assertThat(other.state()).isEqualTo(saved);
    }
}
