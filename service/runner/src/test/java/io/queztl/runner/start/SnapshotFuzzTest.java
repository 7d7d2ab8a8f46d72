package io.queztl.runner.start;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.needs.Action;
import io.queztl.api.needs.HostFacts;
import io.queztl.api.needs.VmNeeds;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.emulator.SoftwareAccelerator;
import io.queztl.runner.boot.BootFiles;
import io.queztl.runner.console.StdioMode;
import io.queztl.store.snapshot.SnapshotManifest;
import io.queztl.testkit.random.Seeds;
import io.queztl.vmm.builder.MachineBuilder;
import io.queztl.vmm.builder.VirtualMachine;
import io.queztl.vmm.config.VmConfig;
import io.queztl.vmm.config.VmException;
import io.queztl.vmm.snapshot.SavedMachine;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Random;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Snapshots whose checksums are right, but not what they say: each is restored, or refused with a
 * sentence.
 */
@Timeout(1800)
class SnapshotFuzzTest {
    private static final int CASES = Seeds.all() ? 20_000 : 200;

    /** What changes numbers and lengths most. */
    private static final byte[] EDGES = {0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 0x7f, (byte) 0x80, -1};

    @TempDir Path folder = Path.of("");

    private static byte[] changed(byte[] good, int start, int end, Random random) {
        byte[] bytes = good.clone();
        for (int n = 1 + random.nextInt(3); n > 0; n--) {
            int at = start + random.nextInt(end - start);
            switch (random.nextInt(4)) {
                case 0 -> bytes[at] = (byte) random.nextInt();
                case 1 -> bytes[at] ^= (byte) (1 << random.nextInt(8));
                case 2 -> bytes[at] = EDGES[random.nextInt(EDGES.length)];
                default -> {
                    int from = start + random.nextInt(end - start);
                    int length = Math.min(1 + random.nextInt(10), end - Math.max(at, from));
                    System.arraycopy(good, from, bytes, at, length);
                }
            }
        }
        return bytes;
    }

    /** Changes a state between its magic and its checksum, which is made anew. */
    private static byte[] changedState(byte[] good, Random random) {
        int end = good.length - Integer.BYTES;
        byte[] bytes = changed(good, 12, end, random);
        CRC32C crc = new CRC32C();
        crc.update(bytes, 0, end);
        ByteBuffer.wrap(bytes).putInt(end, (int) crc.getValue());
        return bytes;
    }

    /** What went wrong, if it was nothing that a user is told. */
    private static String restore(Path saved) throws IOException {
        try {
            VmSpec spec =
                    SnapshotManifest.read(saved, new Home(System.getenv())).restored(saved, null);
            if (VmNeeds.of(spec, HostFacts.NONE).against(Action.IMPORT) != null) {
                return ""; // not on the machine that runs the tests
            }
            SoftwareAccelerator accelerator = new SoftwareAccelerator();
            StdioMode stdio = StdioMode.of(spec, HostIo.NONE, false);
            Home home = new Home(System.getenv());
            try (BootFiles files =
                    new BootFiles(home, spec, stdio, null, line -> {}, accelerator)) {
                VmConfig config = files.config();
                config =
                        config.withDevices(
                                SavedMachine.in(saved).devices(config.devices(), files.folder()));
                try (VirtualMachine machine =
                        new MachineBuilder(config, accelerator)
                                .from(SavedMachine.in(saved))
                                .build()) {
                    machine.restarts();
                    machine.restore();
                }
            }
            return "";
        } catch (VmException | CommandException e) {
            return String.valueOf(e.getMessage()).endsWith(".") ? "" : "no sentence: " + e;
        } catch (RuntimeException | Error e) {
            return e + " at " + Arrays.toString(e.getStackTrace());
        }
    }

    @Test
    void changedState_isRestoredOrRefused() throws Exception {
        check(SavedVm.VERSION_2, "state", SnapshotFuzzTest::changedState);
    }

    @Test
    void changedStateAtPowerOn_isRestoredOrRefused() throws Exception {
        check(SavedVm.VERSION_1, "power-on", SnapshotFuzzTest::changedState);
    }

    @Test
    void changedDescription_isRestoredOrRefused() throws Exception {
        check(
                SavedVm.VERSION_1,
                "snapshot.json",
                (good, random) -> changed(good, 0, good.length, random));
    }

    @Test
    void changedChangesOfMemory_areRestoredOrRefused() throws Exception {
        check(
                SavedVm.VERSION_2,
                "memory.1",
                (good, random) -> changed(good, 0, random.nextInt(20, good.length), random));
    }

    private interface Change {
        byte[] of(byte[] good, Random random);
    }

    private void check(String snapshot, String name, Change change) throws Exception {
        Path saved = SavedVm.unpack(snapshot, folder.resolve("saved"));
        Path file = saved.resolve(name);
        if (!Files.exists(file)) {
            // For a machine that starts again, any state will do.
            Files.copy(saved.resolve("state"), file);
            Files.copy(saved.resolve("memory"), saved.resolve("power-on.memory"));
        }
        byte[] good = Files.readAllBytes(file);
        assertThat(restore(saved)).isEmpty();
        long seed = Seeds.seed("SnapshotFuzzTest");
        for (int i = 0; i < CASES; i++) {
            Files.write(file, change.of(good, new Random(seed + i)));
            assertThat(restore(saved)).as("replay with -Dqueztl.seed=%d", seed + i).isEmpty();
        }
    }
}
