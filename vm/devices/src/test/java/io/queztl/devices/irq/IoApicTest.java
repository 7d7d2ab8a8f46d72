package io.queztl.devices.irq;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.devices.TestApics;
import io.queztl.machine.irq.IrqLine;
import io.queztl.testkit.state.SnapshotContract;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;

class IoApicTest {
    private static final int LOGICAL = 0x800;
    private static final int LEVEL = 0x8000;
    private static final int REMOTE_IRR = 0x4000;

    private final TestApics apics = new TestApics(2);
    private final IoApic ioApic = new IoApic(apics);

    private static void write(IoApic io, int register, long value) {
        io.write(0, 4, register);
        io.write(0x10, 4, value);
    }

    private long read(int register) {
        ioApic.write(0, 4, register);
        return ioApic.read(0x10, 4);
    }

    private static void route(IoApic io, int input, int cpu, int low) {
        write(io, 0x11 + input * 2, (long) cpu << 24);
        write(io, 0x10 + input * 2, low);
    }

    @Test
    void registers_tellVersionAndInputs() {
        assertThat(read(1)).isEqualTo(0x0017_0020);
        write(ioApic, 0, 0x0500_0000);
        assertThat(read(0)).isEqualTo(0x0500_0000);
        assertThat(read(0x10)).isEqualTo(0x10000);
        assertThat(read(0x3f)).isZero();
        assertThat(read(0x40)).isZero();
    }

    @Test
    void edge_isDeliveredToItsProcessorOncePerRise() {
        route(ioApic, 4, 1, 0x44);
        ioApic.line(4).set(true);
        ioApic.line(4).set(true);
        assertThat(apics.next(0)).isEqualTo(-1);
        assertThat(apics.next(1)).isEqualTo(0x44);
        assertThat(apics.next(1)).isEqualTo(-1);
        ioApic.line(4).set(false);
        ioApic.line(4).set(true);
        assertThat(apics.next(1)).isEqualTo(0x44);
    }

    @Test
    void messages_haveTheFormOfMsis() {
        assertThat(message(0x44)).isEqualTo("fee01000:44");
        assertThat(message(LEVEL | 0x59)).isEqualTo("fee01000:c059");
        assertThat(message(LOGICAL | 0x100 | 0x33)).isEqualTo("fee01004:133");
        assertThat(message(LEVEL | 0x400)).as("an NMI is an edge").isEqualTo("fee01000:400");
    }

    /** What an input of the second processor sends that is programmed so. */
    private String message(int low) {
        ioApic.line(7).set(false);
        route(ioApic, 7, 1, low);
        ioApic.line(7).set(true);
        return apics.message();
    }

    @Test
    void edge_whileMasked_isLost() {
        ioApic.line(4).set(true);
        route(ioApic, 4, 0, 0x44);
        assertThat(apics.next(0)).isEqualTo(-1);
    }

    @Test
    void level_waitsForEndOfInterrupt() {
        route(ioApic, 9, 0, LEVEL | 0x59);
        ioApic.line(9).set(true);
        assertThat(read(0x22)).isEqualTo(LEVEL | REMOTE_IRR | 0x59);
        assertThat(apics.next(0)).isEqualTo(0x59);
        assertThat(apics.next(0)).isEqualTo(-1);
        apics.end(0x59);
        assertThat(apics.next(0)).isEqualTo(0x59); // still high
        ioApic.line(9).set(false);
        apics.end(0x59);
        assertThat(apics.next(0)).isEqualTo(-1);
        assertThat(read(0x22)).isEqualTo(LEVEL | 0x59);
    }

    @Test
    void level_thatAListenerReleasesAtItsEnd_isNotDeliveredAgain() {
        IrqLine line = ioApic.line(17);
        ioApic.beforeEndOfInterrupt(17, () -> line.set(false));
        route(ioApic, 17, 0, LEVEL | 0x59);
        line.set(true);
        assertThat(apics.next(0)).isEqualTo(0x59);
        apics.end(0x58);
        assertThat(ioApic.state().lines()).as("another vector has ended").isEqualTo(1 << 17);
        apics.end(0x59);
        assertThat(apics.next(0)).isEqualTo(-1);
        line.set(true);
        assertThat(apics.next(0)).isEqualTo(0x59);
    }

    @Test
    void level_whileMasked_isDeliveredAtUnmask() {
        ioApic.line(9).set(true);
        route(ioApic, 9, 0, LEVEL | 0x10000 | 0x59);
        assertThat(apics.next(0)).isEqualTo(-1);
        route(ioApic, 9, 0, LEVEL | 0x59);
        assertThat(apics.next(0)).isEqualTo(0x59);
    }

    @Test
    void remoteIrr_isClearedByEoiRegisterAndByEdgeMode() {
        route(ioApic, 9, 0, LEVEL | 0x59);
        ioApic.line(9).set(true);
        ioApic.line(9).set(false);
        ioApic.write(0x40, 4, 0x59);
        assertThat(read(0x22)).isEqualTo(LEVEL | 0x59);
        ioApic.line(9).set(true);
        assertThat(read(0x22) & REMOTE_IRR).isNotZero();
        route(ioApic, 9, 0, 0x10000 | 0x59);
        route(ioApic, 9, 0, LEVEL | 0x10000 | 0x59);
        assertThat(read(0x22) & REMOTE_IRR).isZero();
    }

    @Test
    void router_wiresIsaToBothControllers() {
        Pic pic = new Pic(apics::externalChanged);
        IrqRouter router = new IrqRouter(pic, ioApic);
        route(ioApic, 2, 0, 0x62);
        router.line(0).set(true);
        assertThat(apics.next(0)).isEqualTo(0x62);
        assertThat(pic.state().master().lines()).isEqualTo(1);
    }

    @Test
    void router_joinsWiresOfOneInput() {
        IrqRouter router = new IrqRouter(new Pic(() -> {}), ioApic);
        IrqLine a = router.line(16);
        IrqLine b = router.line(16);
        a.set(true);
        b.set(true);
        a.set(false);
        a.set(false);
        assertThat(ioApic.state().lines()).isEqualTo(1 << 16);
        b.set(false);
        assertThat(ioApic.state().lines()).isZero();
    }

    @Nested
    class Snapshot extends SnapshotContract<IoApic, IoApicState> {
        @Override
        protected IoApic create() {
            return new IoApic(apics);
        }

        @Override
        protected void use(IoApic device) {
            write(device, 0, 0x0300_0000);
            route(device, 9, 0, LEVEL | 0x59);
            route(device, 5, 1, 0x900 | 0x33);
            device.line(9).set(true);
        }

        @Override
        protected void change(IoApic device) {
            device.line(9).set(false);
            device.write(0x40, 4, 0x59);
            device.write(0, 4, 7);
        }
    }
}
