package io.queztl.vmm.snapshot;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.linux.HostFile;
import io.queztl.linux.Memfd;
import io.queztl.machine.memory.Backing;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Folders with machines, and what others do to them meanwhile. */
@Timeout(60)
class SavedMachineTest {
    private static final int BYTES = 1 << 20;

    @TempDir Path folder = Path.of("");

    private static MachineState at(long nanos) {
        return new MachineState(nanos, new LinkedHashMap<>());
    }

    private static void save(SavedMachine.Draft draft, long nanos) throws IOException {
        try (draft;
                Memfd memfd = Memfd.create("test", BYTES);
                HostFile memory = memfd.open();
                Arena arena = Arena.ofConfined()) {
            memory.writeAll(0, arena.allocate(4096).fill((byte) nanos));
            draft.memory(memory);
            draft.complete(at(nanos));
        }
    }

    @Test
    void machineThatTakesTheNameOfAnother_isNotMixedWithIt() throws Exception {
        Path name = folder.resolve("name");
        save(SavedMachine.write(name, false), 1);
        save(SavedMachine.write(folder.resolve("other"), false), 2);
        SavedMachine machine = SavedMachine.in(name);
        try (Backing.Copy _ = (Backing.Copy) machine.memory()) {
            assertThat(machine.state(Map.of())).isEqualTo(at(1));
            Files.move(name, folder.resolve("old"));
            Files.move(folder.resolve("other"), name);
            assertThatThrownBy(() -> machine.state(Map.of())).hasMessageContaining("was replaced");
        }
        assertThat(SavedMachine.in(name).state(Map.of())).isEqualTo(at(2));
    }

    @Test
    void whatIsGivenUp_leavesNothing() throws Exception {
        Path first = folder.resolve("first");
        save(SavedMachine.write(first, false), 1);
        SavedMachine.Draft whole = SavedMachine.write(folder.resolve("whole"), true);
        SavedMachine.Draft changes =
                SavedMachine.write(folder.resolve("changes"), SavedMachine.in(first));
        for (SavedMachine.Draft draft : new SavedMachine.Draft[] {whole, changes}) {
            draft.giveUp();
            assertThatThrownBy(() -> save(draft, 2)).hasMessage("it was cancelled");
        }
        try (var files = Files.list(folder)) {
            assertThat(files).containsExactly(first);
        }
    }
}
