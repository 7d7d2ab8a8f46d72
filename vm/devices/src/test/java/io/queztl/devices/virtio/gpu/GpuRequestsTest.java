package io.queztl.devices.virtio.gpu;

import static io.queztl.devices.virtio.gpu.GpuLayout.*;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.queztl.devices.screen.Area;
import io.queztl.devices.virtio.VirtioPciState;
import io.queztl.machine.compute.ComputeService;
import io.queztl.testkit.random.Seeds;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class GpuRequestsTest extends GpuFixture {
    private static final long HELD = DATA + 0x3000;

    @BeforeEach
    void startDriver() {
        start(F_EDID | F_CONTEXTS);
    }

    @ParameterizedTest
    @CsvSource({
        "1,030705",
        "2,030705",
        "3,0703ff",
        "4,0703ff",
        "67,050703",
        "134,050703",
        "68,ff0307",
        "121,ff0307"
    })
    void scanout_showsThePixelsOfEachFormat(int format, String rgb) throws Exception {
        createPattern(1, format);
        ok(SET_SCANOUT, 4, 4, 60, 50, 0, 1);
        assertThat(screen.area()).isEqualTo(Area.of(60, 50));
        assertThat(pixel(1, 3)).isEqualTo(Integer.parseInt(rgb, 16));
    }

    @Test
    void pixels_showOnlyAfterTransferAndFlush() throws Exception {
        createPattern(1, 2);
        ok(SET_SCANOUT, 0, 0, 64, 64, 0, 1);
        assertThat(pixel(58, 3)).as("the pixel in both pieces").isEqualTo(0x03033a);
        int offset = (20 * 64 + 10) * 4;
        memory.write64(backing(offset), -1);
        ok(TRANSFER_TO_HOST_2D, 10, 20, 1, 2, offset, 0, 1, 0);
        assertThat(pixel(10, 20)).isEqualTo(0x03140a);
        ok(FLUSH, 0, 0, 64, 64, 1, 0);
        assertThat(List.of(pixel(10, 20), pixel(11, 20), pixel(10, 21)))
                .containsExactly(0xffffff, 0x03140b, 0x03150a);
        ok(UNREF, 1, 0);
        assertThat(screen.isOn()).isFalse();
        assertThat(pixel(10, 20)).isZero();
    }

    @Test
    void cursor_isDrawnWhereItMoves_andCanBeHidden() throws Exception {
        ok(CREATE_2D, 1, 2, 200, 200);
        ok(SET_SCANOUT, 0, 0, 200, 200, 0, 1);
        createPattern(2, 2);
        ok(UPDATE_CURSOR, 0, 100, 100, 0, 2, 1, 1, 0);
        assertThat(pixel(101, 102)).isEqualTo(0x030201);
        ok(MOVE_CURSOR, 0, -10, -20, 0, 0, 0, 0, 0);
        assertThat(List.of(pixel(101, 102), pixel(0, 0))).containsExactly(0, 0x03140a);
        ok(UPDATE_CURSOR, 0, 0, 0, 0, 0, 0, 0, 0);
        assertThat(pixel(0, 0)).isZero();
    }

    @Test
    void resize_raisesAnEvent_andChangesDisplayInfoAndEdid() throws Exception {
        gpu().resize(1366, 9000);
        assertThat(gpu().state().events()).isEqualTo(EVENT_DISPLAY);
        gpu().configWritten(EVENTS_CLEAR, 4, EVENT_DISPLAY);
        assertThat(gpu().state().events()).isZero();
        assertThat(ask(0, GET_DISPLAY_INFO)).isEqualTo(OK_DISPLAY_INFO);
        assertThat(memory.read64(RESPONSE + HEADER_BYTES + 8)).isEqualTo(2160L << 32 | 1366);
        assertThat(ask(0, GET_EDID, 0, 0)).isEqualTo(OK_EDID);
        long edid = RESPONSE + HEADER_BYTES + 8;
        assertThat(IntStream.range(0, 128).map(i -> memory.read8(edid + i)).sum() % 256).isZero();
        assertThat(memory.read8(edid + 58) >> 4 << 8 | memory.read8(edid + 56)).isEqualTo(1366);
        assertThat(memory.read8(edid + 61) >> 4 << 8 | memory.read8(edid + 59)).isEqualTo(2160);
    }

    @Test
    void requestsOutOfRange_areRefused() throws Exception {
        createPattern(1, 2);
        assertThat(ask(0, CREATE_2D, 1, 2, 8, 8)).isEqualTo(INVALID_RESOURCE);
        assertThat(ask(0, CREATE_2D, 2, 2, 16384, 16384)).isEqualTo(OUT_OF_MEMORY);
        assertThat(ask(0, CREATE_2D, 2, 2, 65536, 65536)).isEqualTo(INVALID_PARAMETER);
        assertThat(ask(0, CREATE_2D, 2, 2)).isEqualTo(UNSPECIFIED);
        assertThat(ask(0, FLUSH, 1, 0, Integer.MAX_VALUE, 1, 1, 0)).isEqualTo(INVALID_PARAMETER);
        assertThat(ask(0, TRANSFER_TO_HOST_2D, 0, 0, 64, 64, 20_000, 0, 1, 0))
                .isEqualTo(INVALID_PARAMETER);
        assertThat(ask(0, SET_SCANOUT, 0, 0, 64, 64, 1, 1)).isEqualTo(INVALID_SCANOUT);
        ok(DETACH_BACKING, 1, 0);
        assertThat(ask(0, ATTACH_BACKING, 1, 1, (int) RAM - 4, 0, 8, 0))
                .isEqualTo(INVALID_PARAMETER);
        assertThat(ask(0, ATTACH_BACKING, 1, Integer.MAX_VALUE)).isEqualTo(OUT_OF_MEMORY);
    }

    /** Context 1 with blob 9, and an exchange that waits for its reply. */
    private void beginExchange() throws InterruptedException {
        ok(CREATE_CONTEXT, 0, ComputeContexts.CAPSET);
        ok(
                CREATE_BLOB,
                9,
                BLOB_IN_GUEST,
                1,
                2,
                0,
                0,
                0,
                0,
                FIRST,
                0,
                FIRST_BYTES,
                0,
                SECOND,
                0,
                SECOND_BYTES,
                0);
        ok(CONTEXT_ATTACH, 9, 0);
        memory.write32(backing(ComputeContexts.DATA + 1996), 42);
        compute.hold(this);
        post(HELD, 1, SUBMIT, 8, 0, 2000, 4000);
        assertThat(ask(0, GET_DISPLAY_INFO))
                .as("the screen is not held up")
                .isEqualTo(OK_DISPLAY_INFO);
        VirtioGpuState _ = gpu().state(); // waits until the queue is idle
        memory.write32(backing(ComputeContexts.DATA + 1996), 0);
    }

    @Test
    void exchange_waitsForItsReply_acrossARestore() throws Exception {
        beginExchange();
        assertThat(ask(1, SUBMIT, 8, 0, 0, 0)).isEqualTo(INVALID_CONTEXT);
        moveToFreshDevice();
        compute.release(this);
        await(0);
        assertThat(memory.read32(HELD)).isEqualTo(OK);
        assertThat(memory.read64(HELD + 8)).isEqualTo(77);
        assertThat(memory.read64(FIRST)).isEqualTo(2000);
        assertThat(memory.read32(backing(ComputeContexts.DATA + 1996))).isEqualTo(42);
    }

    @Test
    void exchange_endsWithItsContextOrSession() throws Exception {
        beginExchange();
        compute.endAll();
        await(0);
        assertThat(memory.read64(FIRST)).isEqualTo(ComputeService.ENDED);
        ok(DESTROY_CONTEXT);
        ok(UNREF, 9, 0);

        beginExchange();
        ok(DESTROY_CONTEXT);
        await(0);
        assertThat(memory.read32(HELD)).isEqualTo(INVALID_RESOURCE);
        assertThat(compute.sessions()).isZero();
    }

    @Test
    void exchange_cannotUseTheBlobOfAnotherContext() throws Exception {
        beginExchange();
        assertThat(ask(2, CREATE_CONTEXT, 0, ComputeContexts.CAPSET)).isEqualTo(OK);
        assertThat(ask(2, SUBMIT, 8, 0, 8, 0)).isEqualTo(INVALID_RESOURCE);
    }

    private void moveToFreshDevice() {
        VirtioGpuState saved = gpu().state();
        VirtioPciState bus = pci.state();
        device.close();
        screen.switchOff();
        screen.cursor(null, 0, 0);
        device = create(memory);
        attachBus();
        pci.restore(bus);
        gpu().restore(saved);
        assertThat(gpu().state()).isEqualTo(saved);
        device.resume();
    }

    @Test
    void restore_intoAFreshDevice_showsTheSamePicture_andKeepsTheBacking() throws Exception {
        createPattern(1, 67);
        ok(SET_SCANOUT, 0, 0, 64, 64, 0, 1);
        ok(UPDATE_CURSOR, 0, 30, 30, 0, 1, 1, 1, 0);
        int[] before = screen.screenshot().pixels();
        moveToFreshDevice();
        assertThat(screen.screenshot().pixels()).isEqualTo(before);
        memory.write32(FIRST, -1);
        ok(TRANSFER_TO_HOST_2D, 0, 0, 1, 1, 0, 0, 1, 0);
        ok(FLUSH, 0, 0, 1, 1, 1, 0);
        assertThat(pixel(0, 0)).isEqualTo(0xffffff);
    }

    @Test
    void restore_ofAnImpossibleState_isRefused() {
        VirtioGpuState good = gpu().state();
        for (int side : new int[] {-1, 4, 16384}) {
            VirtioGpuState.Resource2d bad =
                    new VirtioGpuState.Resource2d(
                            1, 2, side, side, PixelRuns.pack(new int[15]), null);
            assertThatIllegalArgumentException()
                    .isThrownBy(() ->
                            gpu().restore(
                                            new VirtioGpuState(
                                                    good.common(),
                                                    good.preferred(),
                                                    0,
                                                    List.of(bad),
                                                    List.of(),
                                                    good.output(),
                                                    null)));
        }
    }

    @Test
    void pixelRuns_giveBackWhatWasPacked() {
        Random random = new Random(Seeds.seed("pixel runs"));
        for (int i = 0; i < 2000; i++) {
            int[] pixels = random.ints(1 + random.nextInt(40), 0, 1 + random.nextInt(3)).toArray();
            int[] again = new int[pixels.length];
            PixelRuns.unpack(PixelRuns.pack(pixels), again);
            assertThat(again).isEqualTo(pixels);
        }
    }
}
