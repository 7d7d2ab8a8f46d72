package io.queztl.devices.virtio;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.machine.state.Snapshottable;
import io.queztl.testkit.random.Seeds;
import io.queztl.testkit.virtio.VirtqueueDriver;
import io.queztl.testkit.virtio.VirtqueueDriver.Buffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What every VirtIO device must do, whatever the driver does. */
public abstract class VirtioDeviceContract extends VirtioDeviceFixture {
    protected static Record state(VirtioDevice d) {
        return ((Snapshottable<?>) d).state();
    }

    /** Restores what {@link #state} gave. */
    @SuppressWarnings("unchecked") // a wrong one fails in the bridge method's cast
    protected static void restore(VirtioDevice d, Record state) {
        ((Snapshottable<Record>) d).restore(state);
    }

    /** A request that the device answers; the first buffer is at {@link #DATA}. */
    protected abstract List<Buffer> request();

    /** The queue on which it answers {@link #request}. */
    protected int requestQueue() {
        return 0;
    }

    private void exchange(long features) throws InterruptedException {
        start(features | 0xffff_ffL);
        for (int round = 0; round < 100; round++) {
            boolean indirect =
                    (features & VirtioFeatures.INDIRECT_DESCRIPTORS) != 0 && round % 2 == 1;
            int id =
                    indirect
                            ? queues[requestQueue()].addIndirect(request())
                            : queues[requestQueue()].add(request());
            registers.notifyQueue(requestQueue());
            assertThat(await(requestQueue()).id()).isEqualTo(id);
        }
        assertThat(interrupts.tryAcquire(10, TimeUnit.SECONDS)).isTrue();
        assertThat(registers.status()).isEqualTo(15);
    }

    @Test
    void requests_splitRingIndirect_comeBack() throws Exception {
        start(VirtioFeatures.INDIRECT_DESCRIPTORS);
        for (int i = 0; i < 40; i++) {
            int id = queues[requestQueue()].addIndirect(request());
            registers.notifyQueue(requestQueue());
            assertThat(await(requestQueue()).id()).isEqualTo(id);
        }
    }

    @ParameterizedTest
    @ValueSource(
            longs = {
                0,
                VirtioFeatures.INDIRECT_DESCRIPTORS,
                VirtioFeatures.EVENT_INDEX,
                VirtioFeatures.PACKED_RING,
                VirtioFeatures.PACKED_RING | VirtioFeatures.EVENT_INDEX,
                VirtioFeatures.PACKED_RING | VirtioFeatures.INDIRECT_DESCRIPTORS
            })
    void requests_withEachRingFeature_comeBack(long features) throws Exception {
        exchange(features);
        device.atRest(() -> features);
        assertThat(registers.takeInterrupts()).isEqualTo(1);
        assertThat(registers.takeInterrupts()).isZero();
    }

    @Test
    void reset_clearsAPendingInterrupt() throws Exception {
        exchange(0);
        assertThat(pci.state().isr()).isEqualTo(1);
        registers.reset();
        assertThat(pci.state().isr()).isZero();
    }

    @Test
    void queue_afterItsReset_isIgnoredUntilItIsEnabledAgain() throws Exception {
        exchange(VirtioFeatures.RING_RESET);
        int queue = requestQueue();
        registers.resetQueue(queue);
        Awaitility.await("the queue's reset").until(() -> !registers.isResetting(queue));
        assertThat(registers.isEnabled(queue)).as("queue_enable").isFalse();
        queues[queue].add(request());
        registers.notifyQueue(queue);
        device.atRest(() -> queue);
        assertThat(queues[queue].poll()).isNull();
        long base = RINGS + queue * VirtqueueDriver.bytes(QUEUE);
        memory.fill(base, VirtqueueDriver.bytes(QUEUE), (byte) 0);
        queues[queue] = new VirtqueueDriver(memory, base, QUEUE, false);
        registers.enable(queue, queues[queue]);
        int id = queues[queue].add(request());
        registers.notifyQueue(queue);
        assertThat(await(queue).id()).isEqualTo(id);
        assertThat(registers.status()).isEqualTo(15);
    }

    /** One request, and the causes of interrupts it brought once the queue is idle again. */
    private long oneRequest() throws InterruptedException {
        int id = queues[requestQueue()].add(request());
        registers.notifyQueue(requestQueue());
        assertThat(await(requestQueue()).id()).isEqualTo(id);
        device.atRest(() -> id);
        return registers.takeInterrupts();
    }

    @Test
    void eventIndex_splitRing_interruptsAndNotificationsComeWhenAskedFor() throws Exception {
        start(VirtioFeatures.EVENT_INDEX);
        assertThat(oneRequest()).isEqualTo(1);
        memory.write16(queues[requestQueue()].driver() + 4 + 2L * QUEUE, 3);
        assertThat(oneRequest()).isZero();
        assertThat(oneRequest()).isZero();
        assertThat(oneRequest()).isEqualTo(1);
        assertThat(oneRequest()).isZero();
        assertThat(memory.read16(queues[requestQueue()].device() + 4 + 8L * QUEUE)).isEqualTo(5);
    }

    @Test
    void eventSuppression_packedRing_interruptsComeWhenAskedFor() throws Exception {
        start(VirtioFeatures.PACKED_RING | VirtioFeatures.EVENT_INDEX);
        assertThat(oneRequest()).isEqualTo(1);
        memory.write16(queues[requestQueue()].driver() + 2, 1); // off
        assertThat(oneRequest()).isZero();
        memory.write16(queues[requestQueue()].driver() + 2, 0); // on
        assertThat(oneRequest()).isEqualTo(1);
        int perRequest = request().size();
        int later = 4 * perRequest; // the fifth request's first descriptor, in the first round
        memory.write16(queues[requestQueue()].driver(), later | 1 << 15);
        memory.write16(queues[requestQueue()].driver() + 2, 2); // at that descriptor
        assertThat(oneRequest()).isZero();
        assertThat(oneRequest()).isEqualTo(1);
    }

    @Test
    void negotiation_unknownOrLegacyFeatures_isRefused() throws Exception {
        assertThat(registers.negotiate(0)).isFalse();
        registers.reset();
        assertThat(registers.negotiate(registers.offered() | 1L << 63)).isFalse();
        registers.reset();
        assertThat(registers.negotiate(registers.offered())).isTrue();
    }

    @Test
    void notification_beforeDriverOk_isIgnored() throws Exception {
        registers.notifyQueue(requestQueue());
        assertThat(registers.negotiate(registers.choose(0))).isTrue();
        registers.notifyQueue(requestQueue());
        assertThat(device.live()).isFalse();
        assertThat(registers.status()).isEqualTo(11);
    }

    @Test
    void ring_withLoop_needsResetAndGoesOnAfterIt() throws Exception {
        start(0);
        queues[requestQueue()].addLoop(DATA, 16);
        registers.notifyQueue(requestQueue());
        awaitStatus(VirtioStatus.NEEDS_RESET);
        assertThat(interrupts.tryAcquire(10, TimeUnit.SECONDS)).isTrue();
        registers.reset();
        exchange(0);
    }

    @Test
    void ring_bufferOutsideRam_needsReset() throws Exception {
        start(0);
        queues[requestQueue()].add(List.of(new Buffer(RAM - 8, 16, true)));
        registers.notifyQueue(requestQueue());
        awaitStatus(VirtioStatus.NEEDS_RESET);
    }

    private void awaitStatus(int bit) {
        Awaitility.await("status " + bit).until(() -> (registers.status() & bit) == bit);
    }

    @ParameterizedTest
    @ValueSource(longs = {0, VirtioFeatures.PACKED_RING})
    void restore_afterUse_givesTheSavedState(long features) throws Exception {
        exchange(features);
        Record saved = state(device);
        VirtioPciState bus = pci.state();
        registers.reset();
        assertThat(state(device)).isNotEqualTo(saved);
        assertThat(pci.state()).isNotEqualTo(bus);
        restore(device, saved);
        pci.restore(bus);
        assertThat(state(device)).isEqualTo(saved);
        assertThat(pci.state()).isEqualTo(bus);
        device.resume();
        int id = queues[requestQueue()].add(request());
        registers.notifyQueue(requestQueue());
        assertThat(await(requestQueue()).id()).isEqualTo(id);
    }

    /** Every way to break the rules, over both rings. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    @Timeout(3600)
    void hostileDriver_neverHarmsTheHost(boolean packed) throws Exception {
        String name =
                "%s, %s ring".formatted(getClass().getSimpleName(), packed ? "packed" : "split");
        Random random = new Random(Seeds.seed(name));
        int cases = Seeds.all() ? 1_000_000 : 5_000;
        long started = System.nanoTime();
        int resets = 0;
        for (int n = 0; n < cases; n++) {
            if (n % 50 == 0 || registers.status() != 15 && random.nextInt(3) == 0) {
                resets++;
                registers.reset();
                if (random.nextInt(8) == 0) {
                    registers.notifyQueue(random.nextInt(4)); // before anything is agreed
                }
                long features = random.nextLong() & 0x1_3fff_ffffL;
                start(features | (packed ? VirtioFeatures.PACKED_RING : 0));
            }
            step(random);
            if (random.nextInt(4) == 0) {
                LockSupport.parkNanos(20_000); // or the device sees little of what was done
            }
        }
        registers.reset();
        long millis = (System.nanoTime() - started) / 1_000_000;
        System.out.printf(
                "%s: %d cases, %d resets, %d errors noticed, %d ms%n",
                name, cases, resets, device.errors(), millis);
        exchange(packed ? VirtioFeatures.PACKED_RING : 0);
    }

    private void step(Random random) throws InterruptedException {
        int q = random.nextInt(queues.length);
        int bytes = 1 << random.nextInt(4);
        switch (random.nextInt(16)) {
            case 0 -> queues[q].poke(random.nextInt(600), random.nextInt());
            case 1 -> pci.write(random.nextInt(64), bytes, random.nextLong());
            case 2 -> pci.write(0x2000 + random.nextInt(80), bytes, random.nextLong());
            case 3 -> {
                long _ = pci.read(random.nextInt(0x4000), bytes);
            }
            case 12 -> {
                // A loop, through all descriptors or one.
                int at = random.nextInt(QUEUE);
                memory.write16(queues[q].descriptors() + 16L * at + 12, 1 | random.nextInt(4));
                memory.write16(queues[q].descriptors() + 16L * at + 14, random.nextInt(at + 1));
                registers.notifyQueue(q);
            }
            case 13 -> {
                // The driver's index jumps.
                memory.write16(queues[q].driver() + 2, random.nextInt());
                registers.notifyQueue(q);
            }
            case 14 -> {
                // Another negotiation in the middle.
                registers.features(random.nextLong());
                registers.status(random.nextBoolean() ? 11 : 15);
            }
            case 15 -> {
                // A reset, of all or one queue, with the request in flight.
                queues[q].add(request());
                registers.notifyQueue(q);
                if (random.nextBoolean()) {
                    registers.resetQueue(q);
                } else {
                    registers.status(0);
                    registers.notifyQueue(q);
                }
            }
            case 4 -> registers.status(random.nextInt(256));
            case 5 -> registers.status(0);
            case 6, 7 -> {
                queues[q].add(request());
                registers.notifyQueue(q);
            }
            case 8 -> {
                queues[q].addIndirect(chain(random));
                registers.notifyQueue(q);
            }
            case 9, 10 -> {
                queues[q].add(chain(random));
                registers.notifyQueue(q);
            }
            default -> {
                for (int i = 0; i < 16; i++) {
                    memory.write8(DATA + i, random.nextInt(4) == 0 ? random.nextInt() : 0);
                }
            }
        }
    }

    private static List<Buffer> chain(Random random) {
        List<Buffer> chain = new ArrayList<>();
        int count = 1 + random.nextInt(4);
        for (int i = 0; i < count; i++) {
            long address =
                    switch (random.nextInt(8)) {
                        case 0 -> random.nextLong();
                        case 1 -> RAM - random.nextInt(600);
                        case 2 -> random.nextInt() & 0xffff_ffffL;
                        default -> DATA + random.nextInt(4096);
                    };
            int bytes = random.nextInt(8) == 0 ? random.nextInt() : random.nextInt(1100);
            chain.add(new Buffer(address, bytes, i > 0 && random.nextInt(4) != 0));
        }
        return chain;
    }
}
