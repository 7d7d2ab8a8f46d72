package io.queztl.store.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.store.vm.Place;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LeaseTest {
    private static final long SECOND = 1_000_000_000L;
    private static final Map<String, Lease.Grant> VMS =
            Map.of("a", new Lease.Grant(0, false), "b", new Lease.Grant(3, true));

    private long now;
    private @Nullable Lease lease;

    @Test
    void fileOfVersion1_isRead_unlessDamagedOrFromAnotherBoot(@TempDir Path folder)
            throws IOException {
        String stored = Files.readString(Path.of("../../testing/e2e/fixtures/bdf240bc/lease.json"));
        Path path = Files.writeString(folder.resolve("lease"), stored);
        LeaseFile file = new LeaseFile(path, "first");
        assertThat(file.read()).isEqualTo(new Lease(1000, 7000, VMS));
        assertThat(new LeaseFile(path, "second").read()).isNull();

        Files.writeString(path, stored.replace("7000", "9000"));
        assertThat(file.read()).isNull();
        Files.writeString(path, stored.substring(0, 40));
        assertThat(file.read()).isNull();
        file.write(new Lease(1, 2, VMS));
        assertThat(file.read()).isEqualTo(new Lease(1, 2, VMS));
    }

    @Test
    void process_pausesWithoutARenewal_andEndsOnceItIsOutdated() {
        LeaseCheck check = new LeaseCheck("b", 3, () -> now, () -> lease);
        assertThat(check.holds()).isFalse();
        lease = new Lease(0, 6 * SECOND, VMS);
        assertThat(check.holds()).isTrue();
        now = 6 * SECOND;
        assertThat(check.holds()).isFalse();
        assertThat(check.refresh().ends(Place.State.HERE)).isFalse();
        lease = new Lease(now, 12 * SECOND, VMS);
        assertThat(check.holds()).isTrue();

        lease = new Lease(now, 12 * SECOND, Map.of());
        assertThat(check.refresh().ends(Place.State.HERE)).isTrue();
        assertThat(check.refresh().ends(Place.State.LEAVING)).isFalse();
        assertThat(check.holds()).isFalse();
        lease = new Lease(now, 12 * SECOND, Map.of("b", new Lease.Grant(4, true)));
        assertThat(check.refresh().ends(Place.State.LEAVING)).isTrue();
    }

    @Test
    void longLease_isNotTrustedAfterItsReplacement() {
        LeaseCheck check = new LeaseCheck("a", 0, () -> now, () -> lease);
        lease = new Lease(0, 60 * SECOND, VMS);
        assertThat(check.holds()).isTrue();
        lease = new Lease(0, SECOND, VMS);
        now = SECOND;
        assertThat(check.holds()).isFalse();
    }
}
