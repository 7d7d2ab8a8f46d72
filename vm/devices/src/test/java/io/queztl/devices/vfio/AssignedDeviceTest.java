package io.queztl.devices.vfio;

import static io.queztl.devices.pci.PciConfigSpace.BAR0;
import static io.queztl.devices.pci.PciConfigSpace.COMMAND;
import static io.queztl.devices.vfio.FakeDevice.EXPRESS;
import static io.queztl.devices.vfio.FakeDevice.MSI;
import static io.queztl.devices.vfio.FakeDevice.MSIX;
import static io.queztl.devices.vfio.FakeDevice.PENDING;
import static io.queztl.devices.vfio.FakeDevice.POWER;
import static io.queztl.devices.vfio.FakeDevice.TABLE;
import static io.queztl.devices.vfio.HostDevice.CONFIG;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.devices.pci.PciConfigSpace;
import io.queztl.devices.pci.PciDevice;
import io.queztl.devices.pci.PciDeviceState;
import io.queztl.devices.vfio.HostDevice.Interrupt;
import io.queztl.linux.EventCounter;
import io.queztl.machine.bus.Bus;
import io.queztl.machine.irq.MsiSink;
import io.queztl.machine.memory.BarMapper;
import io.queztl.machine.memory.GuestMemory;
import io.queztl.testkit.random.Seeds;
import java.lang.foreign.MemorySegment;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(120)
class AssignedDeviceTest {
    private static final long BASE = 0xc000_0000L, SMALL = 0xc001_0000L, PORTS = 0xc000;
    private static final int DECODES = 3, MASTER = 4;

    private final FakeDevice host = new FakeDevice();
    private final GuestMemory memory = new GuestMemory(1 << 20);
    private final Bus mmio = new Bus();
    private final Bus ports = new Bus();

    /** The sizes of what is mapped into the guest, by address. */
    private final Map<Long, Long> mapped = new TreeMap<>();

    /** Messages, rises of the pin, and warnings. */
    private final BlockingQueue<String> events = new LinkedBlockingQueue<>();

    private volatile boolean pinHigh;

    /** What the kernel would forward, if it can. */
    private final Map<EventCounter, Integer> forwarded = new HashMap<>();

    private boolean forwards;

    private final AssignedDevice device =
            new AssignedDevice(
                    host,
                    new AssignedDevice.Wiring(
                            memory, new Mapper(), mmio, ports, new Sink(), this::pin, events::add));
    private final PciDevice pci = device.pci();

    private final class Sink implements MsiSink {
        @Override
        public void send(long address, int data) {
            events.add("%x:%x".formatted(address, data));
        }

        @Override
        public boolean connect(EventCounter counter, MsiSink.Message message) {
            return forwards && forwarded.put(counter, message.data()) == null;
        }

        @Override
        public void disconnect(EventCounter counter) {
            assertThat(forwarded.remove(counter)).isNotNull();
        }
    }

    private final class Mapper implements BarMapper {
        @Override
        public boolean map(long guestPhysical, MemorySegment pages) {
            return mapped.putIfAbsent(guestPhysical, pages.byteSize()) == null;
        }

        @Override
        public void unmap(long guestPhysical) {
            assertThat(mapped.remove(guestPhysical)).isNotNull();
        }
    }

    AssignedDeviceTest() {
        pci.assign(0, BASE);
        pci.assign(2, PORTS);
        pci.assign(3, SMALL);
        pci.writeConfig(COMMAND, 2, DECODES);
    }

    private void pin(boolean level) {
        boolean rises = level && !pinHigh;
        pinHigh = level;
        if (rises) {
            events.add("pin");
        }
    }

    @AfterEach
    void close() {
        device.close();
        memory.close();
        assertThat(host.violations).isEmpty();
        assertThat(host.enabled()).isEmpty();
        assertThat(mapped).isEmpty();
    }

    private void unmask(int vector) {
        long entry = BASE + TABLE + 16L * vector;
        mmio.write(entry, 8, 0xfee0_1000L);
        mmio.write(entry + 8, 4, 0x100 + vector);
        mmio.write(entry + 12, 4, 0);
    }

    @Test
    void header_showsTheDevice_butNoneOfTheHostsAddresses() {
        assertThat(pci.readConfig(0, 4)).isEqualTo(0x10d3_8086);
        assertThat(pci.readConfig(PciConfigSpace.REVISION, 4)).isEqualTo(0x0200_0003);
        assertThat(pci.readConfig(PciConfigSpace.HEADER_TYPE, 1)).isZero();
        assertThat(pci.readConfig(PciConfigSpace.INTERRUPT_PIN, 1)).isOne();
        assertThat(pci.readConfig(0x30, 4)).as("no ROM").isZero();
        assertThat(pci.readConfig(BAR0, 8)).isEqualTo(BASE | 4);
        assertThat(pci.readConfig(BAR0 + 8, 4)).isEqualTo(PORTS | 1);
        assertThat(pci.readConfig(BAR0 + 12, 4)).isEqualTo(SMALL | 8);
        pci.writeConfig(BAR0, 4, 0xffff_ffffL);
        assertThat(pci.readConfig(BAR0, 4)).isEqualTo(0xffff_8004L);
    }

    @Test
    void capabilities_fitTheRootBus() {
        assertThat(pci.readConfig(EXPRESS + 2, 2)).as("an integrated endpoint").isEqualTo(0x92);
        assertThat(pci.readConfig(EXPRESS + 0x0c, 4)).as("no link").isZero();
        assertThat(pci.readConfig(FakeDevice.SR_IOV, 4)).isEqualTo(0x180 << 20 | 0x1_0000);
        assertThat(pci.readConfig(0x180, 4)).isEqualTo(0x1_0003);
        assertThat(pci.readConfig(MSI, 4)).isEqualTo(0x0084 << 16 | MSIX << 8 | 0x05);
        assertThat(pci.readConfig(MSIX, 4)).isEqualTo(63 << 16 | EXPRESS << 8 | 0x11);
    }

    @Test
    void noSnoop_staysOff() {
        assertThat(host.read(CONFIG, EXPRESS + 8, 2)).isEqualTo(0x2010);
        pci.writeConfig(EXPRESS + 8, 2, 0x281f);
        assertThat(host.read(CONFIG, EXPRESS + 8, 2)).isEqualTo(0x201f);
    }

    @Test
    void command_passesOnBusMastering_butNotDecoding() {
        pci.writeConfig(COMMAND, 2, MASTER);
        assertThat(host.read(CONFIG, COMMAND, 2)).isEqualTo(DECODES | MASTER);
        assertThat(pci.readConfig(COMMAND, 2)).isEqualTo(MASTER);
        assertThat(mmio.claims(BASE)).isFalse();
        assertThat(mapped).isEmpty();
    }

    @Test
    void bars_reachTheDevice_andTellTheCpuToCheckItsCode() {
        AtomicInteger told = new AtomicInteger();
        memory.unseenWatcher(told::incrementAndGet);
        mmio.write(BASE + 8, 8, 0x1122_3344_5566_7788L);
        mmio.write(BASE + 0x21, 2, 0xabcd);
        mmio.write(SMALL + 4, 4, 0xcafe);
        ports.write(PORTS + 3, 1, 0x5a);
        assertThat(host.read(0, 8, 8)).isEqualTo(0x1122_3344_5566_7788L);
        assertThat(host.read(0, 0x21, 2)).isEqualTo(0xabcd);
        assertThat(host.read(3, 4, 4)).isEqualTo(0xcafe);
        assertThat(mmio.read(BASE + 12, 4)).isEqualTo(0x1122_3344);
        assertThat(ports.read(PORTS + 3, 1)).isEqualTo(0x5a);
        assertThat(told).hasValue(6);
    }

    @Test
    void mapping_leavesOutTheMsixPages_andFollowsTheBar() {
        assertThat(mapped)
                .isEqualTo(Map.of(BASE, 0x2000L, BASE + 0x3000, 0x2000L, BASE + 0x6000, 0x2000L));
        long high = 1L << 38;
        pci.assign(0, high);
        assertThat(mapped).containsOnlyKeys(high, high + 0x3000, high + 0x6000);
    }

    @Test
    void sleepingDevice_isNotTouched() {
        host.beforeSleep = () -> assertThat(mapped).isEmpty();
        pci.writeConfig(POWER + 4, 2, 3);
        mmio.write(BASE, 4, 7);
        assertThat(mmio.read(BASE, 4)).isEqualTo(0xffff_ffffL);
        pci.writeConfig(POWER + 4, 2, 0);
        assertThat(mmio.read(BASE, 4)).isZero();
        assertThat(mapped).hasSize(3);
    }

    @Test
    void pin_isSampledAgainAtEachEndOfInterrupt() throws InterruptedException {
        host.pin(true);
        assertThat(events.take()).isEqualTo("pin");
        device.endOfInterrupt();
        assertThat(events.take()).as("it is still asserted").isEqualTo("pin");
        host.pin(false);
        device.endOfInterrupt();
        assertThat(pinHigh).isFalse();
        host.pin(true);
        assertThat(events.take()).isEqualTo("pin");
    }

    @Test
    void msi_replacesThePin_whileItIsEnabled() throws InterruptedException {
        host.pin(true);
        assertThat(events.take()).isEqualTo("pin");
        pci.writeConfig(MSI + 4, 4, 0xfee0_2000L);
        pci.writeConfig(MSI + 12, 2, 0x44);
        pci.writeConfig(MSI + 2, 2, 0x21);
        assertThat(host.enabled()).isEqualTo("MSI 4");
        assertThat(pinHigh).isFalse();
        host.fire(Interrupt.MSI, 3);
        assertThat(events.take()).isEqualTo("fee02000:47");
        pci.writeConfig(MSI + 2, 2, 0);
        assertThat(events.take()).isEqualTo("pin");
    }

    @Test
    void msix_holdsAMaskedInterruptBack_andLeavesTheRealTableAlone() throws InterruptedException {
        pci.writeConfig(MSIX + 2, 2, 0x8000);
        unmask(0);
        host.fire(Interrupt.MSIX, 2);
        await("the pending bit").until(() -> mmio.read(BASE + PENDING, 8) == 4);
        host.fire(Interrupt.MSIX, 0);
        assertThat(events.take()).isEqualTo("fee01000:100");
        unmask(2);
        assertThat(events).containsExactly("fee01000:102");
        assertThat(mmio.read(BASE + PENDING, 8)).isZero();
        assertThat(host.read(0, TABLE, 8)).isZero();
    }

    @Test
    void msix_takesMoreOfTheHostsVectors_asTheGuestUsesThem() throws InterruptedException {
        pci.writeConfig(MSIX + 2, 2, 0x8000);
        unmask(0);
        unmask(15);
        assertThat(host.enabled()).isEqualTo("MSIX 16");
        assertThat(events).isEmpty();
        host.hostVectors = 20;
        unmask(17);
        assertThat(host.enabled()).isEqualTo("MSIX 18");
        assertThat(List.of(events.take(), events.take()))
                .as("in place of those that may have been lost")
                .containsExactly("fee01000:100", "fee01000:10f");
        host.fire(Interrupt.MSIX, 17);
        assertThat(events.take()).isEqualTo("fee01000:111");
        unmask(63);
        assertThat(events.take()).contains("0000:03:00.0 gets no interrupts", "64 of kind MSIX");
    }

    @Test
    void msix_isLeftToTheKernel_onlyWhileUnmasked() throws InterruptedException {
        forwards = true;
        pci.writeConfig(MSIX + 2, 2, 0x8000);
        unmask(0);
        unmask(1);
        mmio.write(BASE + TABLE + 16 + 8, 4, 0x55);
        assertThat(forwarded.values()).containsExactlyInAnyOrder(0x100, 0x55);
        mmio.write(BASE + TABLE + 12, 4, 1);
        assertThat(forwarded.values()).containsExactly(0x55);
        host.fire(Interrupt.MSIX, 1);
        host.fire(Interrupt.MSIX, 0);
        await("the pending bit").until(() -> mmio.read(BASE + PENDING, 8) == 1);
        unmask(0);
        assertThat(events).containsExactly("fee01000:100");
        pci.writeConfig(MSIX + 2, 2, 0xc000);
        assertThat(forwarded).isEmpty();
    }

    @Test
    void noticesOfTheHost_reachTheUser() throws InterruptedException {
        host.fire(Interrupt.REQUEST, 0);
        assertThat(events.take()).contains("waits to unbind device 0000:03:00.0");
        host.fire(Interrupt.ERROR, 0);
        assertThat(events.take()).contains("uncorrectable error");
    }

    @Test
    void reset_stopsDma_andRestoresThePowerOnState() {
        PciDeviceState powerOn = device.state();
        pci.writeConfig(COMMAND, 2, DECODES | MASTER);
        pci.writeConfig(MSIX + 2, 2, 0x8000);
        unmask(40);
        pci.assign(0, 1L << 38);
        pci.writeConfig(POWER + 4, 2, 3);
        events.clear();
        device.resetHardware();
        device.reset(powerOn);
        assertThat(host.timesReset).isOne();
        assertThat(device.state()).isEqualTo(powerOn);
        assertThat(host.enabled()).isEqualTo("INTX 1");
        assertThat(mapped).containsKey(BASE).hasSize(3);
        assertThat(events).isEmpty();
        host.resets = false;
        device.resetHardware();
        assertThat(events).singleElement().asString().contains("cannot reset device");
    }

    @Test
    void randomAccesses_breakNoRule() {
        Random random = new Random(Seeds.seed("AssignedDeviceTest"));
        host.beforeSleep = () -> assertThat(mapped).isEmpty();
        for (int n = 0; n < 20_000; n++) {
            int size = 1 << random.nextInt(4);
            int offset = random.nextInt(8) == 0 ? 4095 - random.nextInt(8) : random.nextInt(0xc0);
            offset &= random.nextBoolean() ? -size : -1;
            pci.writeConfig(offset, size, random.nextLong());
            long _ = pci.readConfig(offset, size);
            long edge = List.of(TABLE, TABLE + 1024, PENDING, FakeDevice.BAR_BYTES).get(n % 4);
            long address = pci.barAddress(0) + edge + random.nextInt(-16, 16);
            mmio.write(address, size, random.nextLong());
            long _ = mmio.read(address, size);
            if (n % 16 == 0) {
                pci.assign(0, BASE);
            }
        }
        for (long at : List.of(TABLE, TABLE + 8, TABLE + 1016, PENDING)) {
            assertThat(host.read(0, at, 8)).as("the host's table at 0x%x", at).isZero();
        }
    }
}
