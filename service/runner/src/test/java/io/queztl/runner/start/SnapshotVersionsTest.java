package io.queztl.runner.start;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.spec.VmSpec;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.runner.RunListener;
import io.queztl.runner.VmRunner;
import io.queztl.store.snapshot.SnapshotManifest;
import io.queztl.vmm.builder.Outcome;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Snapshots of all versions that there have been go on. */
@Timeout(300)
class SnapshotVersionsTest {
    @TempDir Path folder = Path.of("");

    @ParameterizedTest
    @ValueSource(strings = {SavedVm.VERSION_1, SavedVm.VERSION_2})
    void vm_goesOnToItsEnd(String snapshot) throws Exception {
        Path saved = SavedVm.unpack(snapshot, folder.resolve("saved"));
        assertThat(SnapshotManifest.faults(saved, new Home(System.getenv()))).isEmpty();

        ByteArrayOutputStream out = new ByteArrayOutputStream();
        ByteArrayOutputStream err = new ByteArrayOutputStream();
        HostIo io =
                new HostIo(
                        new ByteArrayInputStream(new byte[] {'!'}),
                        out,
                        new PrintStream(err, true),
                        null);
        AtomicReference<Outcome> outcome = new AtomicReference<>();
        VmSpec spec = SnapshotManifest.read(saved, new Home(System.getenv())).restored(saved, null);
        new VmRunner(new Home(System.getenv()), spec, io, RunListener.NONE)
                .run(ending -> {
                    outcome.set(ending.outcome());
                    return 0;
                });

        assertThat(outcome).as(err.toString()).hasValue(new Outcome.DebugExit(43));
        assertThat(out).hasToString("!");
    }
}
