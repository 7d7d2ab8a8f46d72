package io.queztl.devices.virtio.fs9p;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.devices.virtio.VirtioDevice;
import io.queztl.devices.virtio.VirtioDeviceContract;
import io.queztl.linux.HostFolder;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.testkit.virtio.VirtqueueDriver.Buffer;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class Virtio9pTest extends VirtioDeviceContract {
    @TempDir Path temporary = Path.of("");
    private @Nullable HostFolder folder;

    @Override
    protected VirtioDevice create(GuestMemory ram) throws Exception {
        Path shared = temporary.resolve("shared");
        NinePFixture.makeFolders(shared, temporary.resolve("outside"));
        HostFolder opened = HostFolder.open(NinePFixture.bytes(shared));
        folder = opened;
        return new Virtio9p("share", ram, opened, "tag", false, 0, 0);
    }

    @AfterEach
    void closeFolder() {
        if (folder != null) {
            folder.close();
        }
    }

    @Override
    protected List<Buffer> request() {
        byte[] message = NinePClient.version();
        memory.write(DATA, message);
        return List.of(
                new Buffer(DATA, message.length, false), new Buffer(DATA + 4096, 4096, true));
    }

    @Test
    void tag_isInTheConfiguration() {
        assertThat(registers.config(0, 2)).isEqualTo(3);
        assertThat(registers.config(2, 1)).isEqualTo('t');
    }
}
