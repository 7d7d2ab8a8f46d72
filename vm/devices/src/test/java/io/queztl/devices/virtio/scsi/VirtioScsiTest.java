package io.queztl.devices.virtio.scsi;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.devices.virtio.VirtioDevice;
import io.queztl.devices.virtio.VirtioDeviceContract;
import io.queztl.images.disk.DiskImage;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.ImageOptions;
import io.queztl.images.disk.Images;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.testkit.virtio.VirtqueueDriver.Buffer;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class VirtioScsiTest extends VirtioDeviceContract {
    private static final int REQUESTS = 2, RESPONSE_BYTES = 108, ROOM = 4096;
    private static final long RESPONSE = DATA + 0x100, CONTENT = DATA + 0x1000;

    @TempDir Path folder = Path.of("");
    private @Nullable DiskImage image;

    /** The disc has two blocks and a half, filled with 7. */
    @Override
    protected VirtioDevice create(GuestMemory ram) throws IOException {
        byte[] content = new byte[5120];
        Arrays.fill(content, (byte) 7);
        Path file = Files.write(folder.resolve("disc"), content);
        image = Images.open(file, ImageFormat.RAW, new ImageOptions(true, false));
        return new VirtioScsi("disc", ram, image);
    }

    @AfterEach
    void closeImage() throws IOException {
        if (image != null) {
            image.close();
        }
    }

    @Override
    protected int requestQueue() {
        return REQUESTS;
    }

    @Override
    protected List<Buffer> request() {
        return List.of(
                new Buffer(DATA, 51, false),
                new Buffer(RESPONSE, RESPONSE_BYTES, true),
                new Buffer(CONTENT, ROOM, true));
    }

    /** Returns the data; or the adapter's response, or the sense key and code, if it failed. */
    private String run(int target, String command) throws Exception {
        memory.write(DATA, Arrays.copyOf(new byte[] {1, (byte) target}, 19));
        memory.write(DATA + 19, Arrays.copyOf(HexFormat.of().parseHex(command), 32));
        queues[REQUESTS].add(request());
        registers.notifyQueue(REQUESTS);
        await(REQUESTS);
        byte[] response = new byte[RESPONSE_BYTES];
        memory.read(RESPONSE, response, 0, response.length);
        if (response[11] != 0) {
            return "response " + response[11];
        }
        if (response[10] != 0) {
            return "sense %x/%x".formatted(response[14], response[24]);
        }
        byte[] data = new byte[ROOM - memory.read32(RESPONSE + 4)];
        memory.read(CONTENT, data, 0, data.length);
        return HexFormat.of().formatHex(data);
    }

    @Test
    void lastBlock_isPadded_andNothingBeyondIsRead() throws Exception {
        start(0);
        assertThat(run(0, "25")).isEqualTo("0000000200000800");
        assertThat(run(0, "280000000000000002")).isEqualTo("07".repeat(ROOM));
        assertThat(run(0, "280000000002000001")).isEqualTo("07".repeat(1024) + "00".repeat(1024));
        assertThat(run(0, "280000000002000002")).isEqualTo("sense 5/21");
        assertThat(run(0, "a800ffffffffffffffff")).isEqualTo("sense 5/21");
        assertThat(run(0, "280000000000000003")).as("overrun").isEqualTo("response 1");
        assertThat(run(0, "2a0000000000000001")).as("a write").isEqualTo("sense 5/20");
        assertThat(run(0, "1b00000002")).as("eject").isEqualTo("sense 5/24");
        assertThat(run(1, "25")).as("another target").isEqualTo("response 3");
    }

    @Test
    void tableOfContents_hasOneDataTrack() throws Exception {
        start(0);
        assertThat(run(0, "4300000000000000ff"))
                .isEqualTo("00120101" + "0014010000000000" + "0014aa0000000003");
        assertThat(run(0, "4302010000000000ff")).isEqualTo("000a0101" + "0014010000000200");
    }

    @Test
    void randomCommands_succeedOrFailWithSense() {
        CdDrive drive = new CdDrive(Objects.requireNonNull(image));
        Random random = new Random(1);
        byte[] command = new byte[32];
        for (int i = 0; i < 100_000; i++) {
            for (int at = 0; at < 12; at++) {
                command[at] = at == 0 || random.nextInt(3) == 0 ? (byte) random.nextInt() : 0;
            }
            try {
                assertThat(drive.run(ByteBuffer.wrap(command), 0)).isLessThanOrEqualTo(3 * 2048);
            } catch (Sense.Failure e) {
                assertThat(e.sense).isNotIn(Sense.NONE, Sense.READ_ERROR);
            }
        }
    }
}
