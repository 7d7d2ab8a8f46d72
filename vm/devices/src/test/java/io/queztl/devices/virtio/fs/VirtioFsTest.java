package io.queztl.devices.virtio.fs;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.devices.share.DefaultOwner;
import io.queztl.devices.share.InputGate;
import io.queztl.devices.share.Share;
import io.queztl.devices.virtio.VirtioDevice;
import io.queztl.devices.virtio.VirtioDeviceContract;
import io.queztl.linux.HostFolder;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.testkit.time.ManualTimers;
import io.queztl.testkit.virtio.VirtqueueDriver.Buffer;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class VirtioFsTest extends VirtioDeviceContract {
    @TempDir Path shared = Path.of("");
    private @Nullable HostFolder folder;

    @Override
    protected VirtioDevice create(GuestMemory ram) {
        HostFolder opened = FuseFixture.open(shared);
        folder = opened;
        return new VirtioFs(
                "share",
                ram,
                new Share(opened, false, new DefaultOwner(0, 0, false), false, line -> {}),
                "tag",
                1,
                new InputGate(new ManualTimers()));
    }

    @AfterEach
    void closeFolder() {
        if (folder != null) {
            folder.close();
        }
    }

    @Override
    protected int requestQueue() {
        return 1;
    }

    @Override
    protected List<Buffer> request() {
        byte[] message = FuseFixture.message(FuseLayout.OPENDIR, FuseLayout.ROOT_ID, 0L);
        memory.write(DATA, message);
        return List.of(
                new Buffer(DATA, message.length, false), new Buffer(DATA + 4096, 4096, true));
    }

    @Test
    void configuration_hasTagAndOneRequestQueue() {
        assertThat(registers.config(0, 4)).isEqualTo('t' | 'a' << 8 | 'g' << 16);
        assertThat(registers.config(36, 4)).isEqualTo(1);
    }
}
