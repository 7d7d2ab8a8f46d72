package io.queztl.e2e.devices;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.e2e.support.Queztl;
import io.queztl.images.disk.Images;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * The drivers of the stock guest's kernel. Releases differ in what is a module, built in or called
 * otherwise, so tests with the tag {@code drivers} run with more than one.
 */
@Tag("drivers")
@Timeout(600)
public class DriversTest {
    /** Says which devices have no driver, and what the drivers have made. */
    public static final String LOOK =
            """
            for device in /sys/bus/virtio/devices/*; do
                [ -e "$device/driver" ] || echo "no driver for $(cat "$device/modalias")"
            done
            ls -d /dev/vda /dev/hwrng /dev/vsock /dev/watchdog /dev/hvc0 /sys/class/net/eth0
            ls -d /sys/bus/*/drivers/pvpanic-mmio | wc -l
            """;

    /** What {@link #LOOK} prints where each device has its driver. */
    public static final String ALL_THERE =
            """
            /dev/hvc0
            /dev/hwrng
            /dev/vda
            /dev/vsock
            /dev/watchdog
            /sys/class/net/eth0
            1
            """;

    @TempDir Path folder = Path.of("");

    /** The arguments that run a script in a guest with all devices, whose files are in a folder. */
    public static List<String> arguments(Path folder, String script) throws IOException {
        Path disk = folder.resolve("disk");
        Images.createRaw(disk, 1 << 20);
        List<String> line = new ArrayList<>(List.of("run", "--disk", disk + ",format=raw"));
        line.addAll(List.of("--net", "user", "--vsock", "cid=3,uds=" + folder.resolve("vsock")));
        line.addAll(List.of("--console", "virtio", "--balloon", "0", "--watchdog", "reset"));
        line.addAll(List.of("--pvpanic", "--exec", script));
        return line;
    }

    @Test
    void everyDevice_hasItsDriver() throws Exception {
        assertThat(
                        Queztl.run(
                                arguments(folder, LOOK + "cat /sys/class/dmi/id/sys_vendor")
                                        .toArray(String[]::new)))
                .isEqualTo(new Queztl.Result(0, ALL_THERE + "Queztl\n", ""));
    }
}
