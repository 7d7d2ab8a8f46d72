package io.queztl.vmm.builder;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.machine.state.Snapshottable;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class PartsTest {
    record Level(int level) {}

    record Other(int level) {}

    private final List<String> restored = new ArrayList<>();
    private final Parts parts = new Parts();

    /** Says when it is restored, and refuses levels below 0. */
    private final class Part implements Snapshottable<Level> {
        private final String name;
        private int level;

        private Part(String name) {
            this.name = name;
        }

        @Override
        public Level state() {
            return new Level(level);
        }

        @Override
        public void restore(Level state) {
            if (state.level() < 0) {
                throw new IllegalArgumentException("below 0");
            }
            level = state.level();
            restored.add(name);
        }
    }

    @Test
    void parts_areRestoredInTheOrderOfTheirAdding() {
        parts.add("second", new Part("second"));
        parts.add("first", new Part("first"));

        parts.restore(Map.of("first", new Level(1), "second", new Level(2)));

        assertThat(restored).containsExactly("second", "first");
        assertThat(parts.states())
                .containsExactly(
                        Map.entry("second", new Level(2)), Map.entry("first", new Level(1)));
    }

    @Test
    void statesThatAreNotThisMachines_areRefusedByName() {
        parts.add("disk", new Part("disk"));

        assertThatThrownBy(() -> parts.restore(Map.of()))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining("disk");
        assertThatThrownBy(() -> parts.restore(Map.of("disk", new Level(1), "net", new Level(1))))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining("net");
        assertThatThrownBy(() -> parts.restore(Map.of("disk", new Other(1))))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining("disk");
        assertThatThrownBy(() -> parts.restore(Map.of("disk", new Level(-1))))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining("disk")
                .hasMessageContaining("below 0");
        assertThat(restored).isEmpty();
    }

    @Test
    void sameNameTwice_isAMistakeOfOurs() {
        parts.add("disk", new Part("disk"));
        assertThatThrownBy(() -> parts.add("disk", new Part("disk")))
                .isInstanceOf(IllegalStateException.class);
    }
}
