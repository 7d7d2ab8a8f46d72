package io.queztl.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.base.files.Home;
import io.queztl.base.files.KvmVerdict;
import io.queztl.linux.BootClock;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class KvmStatusTest {
    @TempDir private Path folder = Path.of("");

    @Test
    void device_countsOnlyAfterItsSelfTestInThisBoot() throws Exception {
        Home home = new Home(Map.of("XDG_CACHE_HOME", folder.toString()));
        Path device = folder.resolve("device");
        Path verdict = KvmVerdict.file(home);
        CountDownLatch tested = new CountDownLatch(1);
        KvmStatus status = new KvmStatus(home, device, tested::countDown);
        assertThat(status.text()).startsWith("no").contains("VT-x");

        Files.createFile(device);
        Files.write(verdict, List.of("an earlier boot", "RELIABLE", "true", "good."));
        assertThat(status.text()).isEqualTo("not tested yet");
        assertThat(tested.await(1, TimeUnit.MINUTES)).isTrue();
        assertThat(status.text()).isEqualTo("not tested yet");

        Files.write(verdict, List.of(BootClock.bootId(), "RELIABLE", "true", "good."));
        assertThat(status.text()).isEqualTo("yes");
        Files.write(verdict, List.of(BootClock.bootId(), "DOUBTFUL", "true", "it loses state."));
        assertThat(status.text()).isEqualTo("no, VMs run on the software CPU: it loses state.");
    }
}
