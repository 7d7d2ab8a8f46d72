package io.queztl.devices.virtio.fs;

import static java.nio.file.StandardOpenOption.WRITE;
import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.devices.share.InputGate;
import io.queztl.linux.HostFolder;
import io.queztl.linux.HostFolder.Entry;
import io.queztl.linux.Inotify;
import io.queztl.testkit.time.ManualTimers;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What the host changes during a request of the guest is not taken for the guest's change. */
class FolderWatchTest {
    private static final int OUT = 2, SOURCE = 3, FILE = 4;

    @TempDir Path folder = Path.of("");
    private final InputGate gate = new InputGate(new ManualTimers());
    private final OutdatedFiles outdated = new OutdatedFiles(gate, () -> {});
    private final FolderWatch watch = new FolderWatch(new Leases(gate), outdated);
    private final List<String> reported = new ArrayList<>();

    private static String event(int id, int kind) {
        return id + " " + kind;
    }

    private Path file(int id) {
        return folder.resolve(id + "/index.js");
    }

    @BeforeEach
    void watchTwoDirectories() throws Exception {
        watch.open();
        watch.listen((event, id) -> reported.add(event(id, event.mask())));
        for (int id : new int[] {OUT, SOURCE}) {
            Path directory = Files.createDirectory(folder.resolve(Integer.toString(id)));
            Files.createFile(file(id));
            try (HostFolder opened = FuseFixture.open(directory);
                    Entry entry = opened.find("")) {
                watch.add(id, entry);
            }
        }
    }

    @AfterEach
    void close() {
        watch.close();
    }

    @Test
    void sameNameElsewhere_andAnotherKindOfChange_areReported() throws Exception {
        watch.expect(OUT, "index.js", Inotify.MODIFY | Inotify.CLOSE_WRITE);
        Files.writeString(file(OUT), "by the guest");
        Files.writeString(file(SOURCE), "by the host");
        Files.delete(file(OUT));
        watch.endRequest(true);
        assertThat(reported)
                .containsExactly(
                        event(SOURCE, Inotify.MODIFY),
                        event(SOURCE, Inotify.CLOSE_WRITE),
                        event(OUT, Inotify.DELETE));
    }

    private boolean isOutdatedAfter(int writes) throws Exception {
        return isOutdatedAfter(1, writes);
    }

    /** Serves a request with writes of its own, during which the open file gets a number in all. */
    private boolean isOutdatedAfter(int own, int writes) throws Exception {
        try (HostFolder opened = FuseFixture.open(folder.resolve(Integer.toString(OUT)));
                Entry entry = opened.find("index.js");
                OutputStream out = Files.newOutputStream(file(OUT), WRITE)) {
            watch.poll();
            watch.addFile(FILE, entry);
            outdated.remove(FILE);
            watch.expect(FILE, "", Inotify.MODIFY);
            watch.expect(OUT, "index.js", Inotify.MODIFY);
            watch.countWrites();
            for (int i = 0; i < own; i++) {
                watch.expectWrite();
            }
            for (int i = 0; i < writes; i++) {
                out.write(i);
            }
            watch.endRequest(true);
            return outdated.has(FILE);
        }
    }

    @Test
    void writeAtTheMomentOfTheGuests_outdatesTheFile_andSoDoAllLaterOnes() throws Exception {
        assertThat(isOutdatedAfter(1)).isFalse();
        assertThat(isOutdatedAfter(2)).isTrue();
        assertThat(isOutdatedAfter(1)).isTrue();
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 3})
    void requestWithSeveralWritesOrNone_isToldFromOneMore(int own) throws Exception {
        assertThat(isOutdatedAfter(own, own)).isFalse();
        assertThat(isOutdatedAfter(own, own + 1)).isTrue();
    }

    @Test
    void closeByAnotherWriter_outdatesTheFile() throws Exception {
        assertThat(isOutdatedAfter(1)).isFalse();
        watch.poll();
        assertThat(outdated.has(FILE)).isTrue();
    }

    @Test
    void writesThatCannotBeCounted_outdateTheFile() throws Exception {
        watch.remove(OUT);
        assertThat(isOutdatedAfter(1)).isTrue();
    }

    @Test
    void changeThatTheGuestHasFailedToMake_isReported() throws Exception {
        watch.expect(OUT, "index.js", Inotify.DELETE);
        Files.delete(file(OUT));
        watch.endRequest(false);
        assertThat(reported).containsExactly(event(OUT, Inotify.DELETE));
    }
}
