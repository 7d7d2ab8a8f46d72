package io.queztl.kvm;

import static java.lang.foreign.ValueLayout.JAVA_INT;

import io.queztl.linux.DeviceFile;
import io.queztl.linux.EventCounter;
import io.queztl.machine.irq.ExternalInterrupts;
import io.queztl.machine.irq.LocalApicState;
import io.queztl.machine.irq.LocalApics;
import io.queztl.machine.irq.LocalApicsState;
import io.queztl.machine.irq.MsiSink;
import io.queztl.machine.time.Clock;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/**
 * The local APICs of a VM, which KVM has: timers, interrupts between vCPUs and most ends of
 * interrupts never leave the kernel. The 8259 and the I/O APIC are ours ("split" in KVM's words).
 */
final class KvmApics implements LocalApics {
    private static final long MESSAGES = 0xfee0_0000L;
    private static final int LEVEL = 0x8000, ASSERT = 0x4000;

    private final DeviceFile vm;
    private final Routes routes;
    private final GuestTime time;
    private final Clock clock;
    private List<KvmVcpu> vcpus = List.of();
    private volatile @Nullable ExternalInterrupts external;
    private volatile IntConsumer endOfInterrupt = vector -> {};

    KvmApics(DeviceFile vm, Routes routes, GuestTime time, Clock clock) {
        this.vm = vm;
        this.routes = routes;
        this.time = time;
        this.clock = clock;
    }

    /** Says whose they are. */
    void attach(List<KvmVcpu> all) {
        vcpus = all;
    }

    @Override
    public boolean deliver(long address, int data) {
        if (address >>> 20 != MESSAGES >>> 20) {
            return false; // an ordinary memory write, which is not for us
        }
        Routes.Message message = new Routes.Message(address, data);
        if ((data & LEVEL) != 0) {
            if ((data & ASSERT) == 0) {
                return false;
            }
            routes.announce(message);
            return signal(message);
        }
        EventCounter descriptor = routes.descriptor(message);
        if (descriptor != null) {
            descriptor.add(1);
            return true;
        }
        boolean taken = signal(message);
        if (taken) {
            routes.taken(message);
        }
        return taken;
    }

    @Override
    public boolean connect(EventCounter counter, MsiSink.Message message) {
        return message.address() >>> 20 == MESSAGES >>> 20
                && (message.data() & LEVEL) == 0
                && routes.assign(counter, new Routes.Message(message.address(), message.data()));
    }

    @Override
    public void disconnect(EventCounter counter) {
        routes.release(counter);
    }

    private boolean signal(Routes.Message message) {
        try (Arena local = Arena.ofConfined()) {
            MemorySegment request = local.allocate(Request.SIGNAL_MSI.bytes, 8);
            request.set(JAVA_INT, 0, (int) message.address());
            request.set(JAVA_INT, 8, message.data());
            return Request.SIGNAL_MSI.attempt(vm, request) > 0;
        }
    }

    /** The guest has ended a level-triggered interrupt. */
    void ended(int vector) {
        endOfInterrupt.accept(vector);
    }

    /** The controller at LINT0 of the first vCPU. */
    @Nullable ExternalInterrupts external() {
        return external;
    }

    @Override
    public void external(ExternalInterrupts controller) {
        external = controller;
        externalChanged();
    }

    @Override
    public void externalChanged() {
        vcpus.getFirst().externalChanged();
    }

    @Override
    public void onEndOfInterrupt(IntConsumer listener) {
        endOfInterrupt = listener;
    }

    @Override
    public void nmi() {
        vcpus.forEach(KvmVcpu::lint1);
    }

    @Override
    public LocalApicsState state() {
        List<LocalApicState> states = new ArrayList<>();
        for (KvmVcpu vcpu : vcpus) {
            DeviceFile file = vcpu.file();
            long base = ModelSpecific.read(file, ModelSpecific.APIC_BASE);
            long deadline = ModelSpecific.read(file, ModelSpecific.TSC_DEADLINE);
            long nanos = deadline == 0 ? 0 : time.nanosAt(file, deadline);
            states.add(LocalApicPage.read(file, base, clock.nanos(), nanos));
        }
        return new LocalApicsState(states);
    }

    @Override
    public void restore(LocalApicsState state) {
        if (state.localApics().size() != vcpus.size()) {
            throw new IllegalArgumentException(state.localApics().size() + " local APICs");
        }
        for (KvmVcpu vcpu : vcpus) {
            DeviceFile file = vcpu.file();
            LocalApicState s = state.localApics().get(vcpu.index());
            boolean _ = ModelSpecific.write(file, ModelSpecific.APIC_BASE, s.apicBase());
            LocalApicPage.write(file, vcpu.index(), s, clock.nanos());
            if (s.tscDeadline() != 0) {
                long deadline = time.valueAt(file, s.tscDeadline());
                boolean _ = ModelSpecific.write(file, ModelSpecific.TSC_DEADLINE, deadline);
            }
            announceOpen(vcpu.index(), s);
        }
        externalChanged();
    }

    /**
     * Makes KVM also report the ends of a vCPU's pending and in-service level-triggered interrupts.
     */
    private void announceOpen(int index, LocalApicState s) {
        for (int vector = 0; vector < 256; vector++) {
            int word = vector / Integer.SIZE;
            int open = s.tmr().get(word) & (s.isr().get(word) | s.irr().get(word));
            if ((open >>> vector & 1) != 0) {
                routes.announce(
                        new Routes.Message(MESSAGES | (long) index << 12, LEVEL | ASSERT | vector));
            }
        }
    }
}
