package io.queztl.store.checkpoint;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.queztl.images.disk.DiskUnits;
import io.queztl.testkit.random.Seeds;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A holder's copy, under crashes, full disks, old epochs, invalid messages and damage. */
class CheckpointCopyTest {
    @TempDir Path folder = Path.of("");

    private final Random random = new Random(Seeds.seed("CheckpointCopyTest"));
    private final MemoryStorage storage = new MemoryStorage(random);
    private final ModelVm vm = new ModelVm();
    private CheckpointCopy copy = new CheckpointCopy(storage);

    CheckpointCopyTest() throws IOException {}

    @Test
    void failureAtEachStep_leavesTheOldCheckpointOrTheNew() throws IOException {
        long epoch = 0;
        int failures = 0;
        for (int round = 0; round < (Seeds.all() ? 500 : 8); round++) {
            epoch += random.nextInt(5) / 4;
            boolean failed = true;
            for (int step = 0; failed; step++) {
                // Other data each time, so that a slot that is wrongly reused shows.
                vm.change(random);
                Map<String, String> before = ModelVm.stored(copy);
                boolean dies = random.nextInt(3) > 0;
                storage.failAfter(step, dies);
                boolean acknowledged = true;
                try {
                    vm.send(copy, epoch);
                } catch (IOException e) {
                    assertThat(e).hasMessage("injected failure");
                    acknowledged = false;
                }
                failed = storage.repair();
                failures += failed ? 1 : 0;
                if (dies) {
                    if (random.nextBoolean()) {
                        storage.cutPower();
                    }
                    copy = new CheckpointCopy(storage);
                }
                assertThat(ModelVm.stored(copy))
                        .as("round %d, step %d", round, step)
                        .isIn(vm.expected(), acknowledged ? vm.expected() : before);
            }
        }
        assertThat(failures).isGreaterThan(30);
    }

    @Test
    void manyCheckpoints_leakNoSpace() throws IOException {
        for (int round = 0; round < 30; round++) {
            vm.change(random);
            vm.send(copy, 0);
            MemoryStorage fresh = new MemoryStorage(random);
            vm.send(new CheckpointCopy(fresh), 0);
            assertThat(storage.slots.size()).isEqualTo(fresh.slots.size());
        }
    }

    @Test
    void fullDisk_givesBackWhatTheUpdateHasWritten() throws IOException {
        vm.write("data", 0, 1);
        vm.send(copy, 0);
        Set<Integer> before = Set.copyOf(storage.slots.keySet());
        IntStream.range(0, 5).forEach(unit -> vm.write("data", unit, 2));
        storage.failAfter(3, false);
        assertThatThrownBy(() -> vm.send(copy, 0)).hasMessage("injected failure");
        assertThat(storage.slots.keySet()).isEqualTo(before);
    }

    @Test
    void afterARestartOrFromAnotherHolder_onlyChangedUnitsAreSent() throws IOException {
        IntStream.range(0, 8).forEach(unit -> vm.write("root", unit * 700, 1 + unit));
        CheckpointCopy behind = new CheckpointCopy(new MemoryStorage(random));
        vm.send(behind, 0);
        vm.send(copy, 0);
        assertThat(vm.sentUnits).isEqualTo(8);
        vm.write("root", 700, 20);
        vm.restart();
        vm.send(copy, 1);
        assertThat(vm.sentUnits).isEqualTo(1);

        Checkpoint newest = requireNonNull(copy.checkpoint());
        Checkpoint.Part part = newest.parts().getFirst();
        DeltaSender.Source source =
                new DeltaSender.Source(part, copy.read(newest.sequence(), part), false);
        assertThat(ModelVm.send(newest, List.of(source), behind, 2)).isEqualTo(1);
        assertThat(ModelVm.stored(behind)).isEqualTo(vm.expected());
    }

    @Test
    void fence_endsTheUpdateInProgress_andOutlastsARestart() throws IOException {
        vm.write("root", 1, 1);
        try (CheckpointCopy real = CheckpointCopy.open(folder)) {
            vm.send(real, 3);
            CopyUpdate late = real.begin(vm.describe(3), null, 3);
            real.fence(4);
            assertThatThrownBy(() -> late.commit(() -> {}, () -> {}))
                    .hasMessageContaining("superseded");
        }
        try (CheckpointCopy real = CheckpointCopy.open(folder)) {
            assertThatThrownBy(() -> vm.send(real, 3)).hasMessageContaining("has reached epoch 4");
            assertThat(ModelVm.stored(real)).isEqualTo(vm.expected());
            vm.write("root", 1, 2);
            vm.send(real, 4);
            assertThat(ModelVm.stored(real)).isEqualTo(vm.expected());
        }
    }

    @Test
    void invalidMessages_endTheUpdateAndChangeNothing() throws IOException {
        vm.write("root", 1, 1);
        vm.send(copy, 0);
        byte[] data = new byte[DiskUnits.UNIT];
        byte[] changed =
                new UnitMessage(UnitMessage.Kind.DATA, 0, 9, UnitIndex.hash(data), data).encode();
        changed[100] = 1;
        List<byte[]> messages =
                List.of(
                        new byte[0],
                        new byte[] {9, 0, 0, 0, 0, 0, 0, 0, 9},
                        Arrays.copyOf(changed, 50),
                        changed,
                        zeros(0, 5),
                        zeros(0, -1),
                        zeros(0, 5000),
                        zeros(1, 9),
                        zeros(-1, 9));
        for (byte[] message : messages) {
            CopyUpdate update = copy.begin(vm.describe(0), null, 0);
            update.receive(zeros(0, 5));
            assertThatThrownBy(() -> update.receive(message)).isInstanceOf(IOException.class);
            assertThatThrownBy(() -> update.commit(() -> {}, () -> {}))
                    .isInstanceOf(IOException.class);
            assertThat(ModelVm.stored(copy)).isEqualTo(vm.expected());
        }
    }

    private static byte[] zeros(int part, int unit) {
        return UnitMessage.withoutData(UnitMessage.Kind.ZEROS, part, unit).encode();
    }

    @Test
    void damageAnywhere_isFound_andRepairedByTheNextCheckpoint() throws IOException {
        vm.write("root", 1, 1);
        vm.write("data", 9000, 2);
        vm.send(copy, 0);
        for (int place = 0; place <= storage.slots.size(); place++) {
            List<byte[]> stored = new ArrayList<>(new TreeMap<>(storage.slots).values());
            stored.add(requireNonNull(storage.root()));
            stored.get(place)[random.nextInt(stored.get(place).length)] ^= 4;
            copy = new CheckpointCopy(storage);
            try {
                copy.verify();
            } catch (CheckpointCopy.DamagedException e) {
                assertThat(e).hasMessage(copy.damage());
            }
            assertThat(copy.damage()).contains("wrong checksum");
            assertThat(copy.checkpoint()).isNull();
            vm.send(copy, 0);
            copy = new CheckpointCopy(storage);
            assertThat(ModelVm.stored(copy)).isEqualTo(vm.expected());
        }
    }
}
