package io.queztl.devices.virtio.gpu;

import static io.queztl.devices.virtio.gpu.GpuLayout.*;
import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.testkit.random.Seeds;
import java.util.Arrays;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Well-formed requests with hostile fields; {@link VirtioGpuTest} breaks the rings. */
class HostileGpuDriverTest extends GpuFixture {
    private static final int BATCH = 8;
    private static final int[] EXTREMES = {
        -1, 4096, 4097, 16384, 65536, (int) RAM - 1, Integer.MAX_VALUE, Integer.MIN_VALUE
    };

    private final Random random = new Random(Seeds.seed("hostile GPU driver"));

    @Test
    @Timeout(3600)
    void randomRequests_stayWithinTheLimits_andTheScreenGoesOn() throws Exception {
        start(F_EDID | F_CONTEXTS);
        int count = Integer.getInteger("queztl.test.gpuRequests", Seeds.all() ? 1_000_000 : 4000);
        Set<Integer> accepted = new TreeSet<>();
        for (int done = 0; done < count; done += BATCH) {
            int[] types = new int[BATCH];
            for (int i = 0; i < BATCH; i++) {
                types[i] = postRandom(RESPONSE + i * 0x1000L);
            }
            awaitIdle();
            for (int i = 0; i < BATCH; i++) {
                if (memory.read32(RESPONSE + i * 0x1000L) == OK) {
                    accepted.add(types[i]);
                }
            }
            assertThat(registers.status()).as(String.valueOf(device.lastError())).isEqualTo(15);
            if (done % 2000 == 0) {
                checkState();
            }
        }
        checkState();
        assertThat(accepted)
                .contains(
                        CREATE_2D,
                        TRANSFER_TO_HOST_2D,
                        SET_SCANOUT,
                        FLUSH,
                        UPDATE_CURSOR,
                        CREATE_BLOB);

        for (int id :
                gpu().state().resources().stream().map(VirtioGpuState.Resource2d::id).toList()) {
            ok(UNREF, id, 0);
        }
        ok(UPDATE_CURSOR, 0, 0, 0, 0, 0, 0, 0, 0);
        createPattern(1000, 2);
        ok(SET_SCANOUT, 0, 0, 64, 64, 0, 1000);
        assertThat(pixel(5, 7)).isEqualTo(0x030705);
    }

    /** Ends the sessions now and then, so that each exchange comes back. */
    private void awaitIdle() {
        int left = BATCH;
        for (long spins = 1; left > 0 && device.live(); spins++) {
            if (queues[0].poll() != null || queues[1].poll() != null) {
                left--;
            } else {
                LockSupport.parkNanos(20_000);
                if (spins % 20 == 0) {
                    compute.endAll();
                }
            }
        }
    }

    private void checkState() {
        VirtioGpuState state = gpu().state();
        assertThat(
                        state.resources().stream()
                                .mapToLong(each -> (long) each.width() * each.height())
                                .sum())
                .isLessThanOrEqualTo(Resources.MAX_PIXELS);
        gpu().restore(state);
        device.resume();
        assertThat(gpu().state()).isEqualTo(state);
    }

    private int postRandom(long response) {
        int[] words =
                switch (random.nextInt(17)) {
                    case 0, 1 -> new int[] {CREATE_2D, id(), 2, 40 + near(60), 40 + near(60)};
                    case 2 -> new int[] {UNREF, id(), 0};
                    case 3 ->
                            new int[] {
                                ATTACH_BACKING,
                                id(),
                                2,
                                FIRST,
                                0,
                                FIRST_BYTES,
                                0,
                                SECOND,
                                0,
                                SECOND_BYTES,
                                0
                            };
                    case 4 -> new int[] {DETACH_BACKING, id(), 0};
                    case 5, 6 ->
                            new int[] {
                                TRANSFER_TO_HOST_2D,
                                near(30),
                                near(30),
                                near(30),
                                near(30),
                                near(9000),
                                0,
                                id(),
                                0
                            };
                    case 7 ->
                            new int[] {
                                SET_SCANOUT, near(30), near(30), near(30), near(30), 0, id()
                            };
                    case 8 -> new int[] {FLUSH, near(30), near(30), near(30), near(30), id(), 0};
                    case 9 ->
                            new int[] {
                                UPDATE_CURSOR + near(2),
                                0,
                                near(30),
                                near(30),
                                0,
                                id(),
                                near(99),
                                near(99),
                                0
                            };
                    case 10 -> new int[] {CREATE_CONTEXT, 0, ComputeContexts.CAPSET};
                    case 11 -> new int[] {DESTROY_CONTEXT};
                    case 12 ->
                            new int[] {
                                CREATE_BLOB,
                                id(),
                                BLOB_IN_GUEST,
                                1,
                                1,
                                0,
                                0,
                                0,
                                0,
                                SECOND,
                                0,
                                SECOND_BYTES,
                                0
                            };
                    case 13 ->
                            new int[] {
                                random.nextInt(4) == 0 ? CONTEXT_DETACH : CONTEXT_ATTACH, id(), 0
                            };
                    case 14, 15 -> new int[] {SUBMIT, 8, 0, near(40_000), near(40_000)};
                    default ->
                            new int[] {
                                0x100 * (1 + near(3)) + near(16),
                                near(30),
                                near(30),
                                near(30),
                                near(30)
                            };
                };
        for (int i = 1; i < words.length; i++) {
            if (random.nextInt(24) == 0) {
                words[i] =
                        random.nextBoolean() ? random.nextInt() : EXTREMES[near(EXTREMES.length)];
            }
        }
        int end = random.nextInt(30) == 0 ? 1 + near(words.length) : words.length;
        post(response, near(3), words[0], Arrays.copyOfRange(words, 1, end));
        return words[0];
    }

    private int id() {
        return near(6);
    }

    private int near(int bound) {
        return random.nextInt(bound);
    }
}
