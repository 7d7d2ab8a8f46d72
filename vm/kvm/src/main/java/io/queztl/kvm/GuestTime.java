package io.queztl.kvm;

import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import io.queztl.linux.DeviceFile;
import io.queztl.linux.LinuxException;
import io.queztl.machine.cpu.TimeStampCounter;
import io.queztl.machine.time.Clock;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.List;

/**
 * Stops a guest's time while its VM is paused. KVM's clocks keep running, so they are set back when
 * the VM resumes, to the values that were read at the pause. They follow the raw TSC, and so drift
 * from the VM's clock, which NTP slews. A pause therefore advances the VM's clock to the
 * paravirtual one, and a restored guest can continue from the former.
 *
 * <p>A vCPU's counter is the host's, possibly scaled to another frequency, plus an offset. While
 * the VM runs, the host's and the VM's clocks advance together, so one {@link Moment} of both
 * determines any counter's value at any time. All counters are moved by one amount, which keeps
 * them equal.
 *
 * <p>Kernels before 5.16 do not expose offsets. On them, the counters keep running while the VM is
 * paused.
 */
final class GuestTime {
    private static final long SECOND = 1_000_000_000;
    private static final long DISTANT_TICKS = 1L << 50;

    /** KVM treats frequencies that are this close as equal, and guests correct the rest. */
    private static final long TOLERANCE_PPM = 250;

    /** The only group and attribute that a vCPU has for this. */
    private static final int TSC_CONTROL = 0;

    private static final long TSC_OFFSET = 0;

    /**
     * @param nanos of the VM's clock
     * @param ticks of the counters without their offsets
     */
    private record Moment(long nanos, long ticks) {}

    private final DeviceFile vm;
    private final List<DeviceFile> vcpus;
    private final Clock clock;
    private final boolean offsets;
    private volatile long hertz;
    private volatile Moment moment;
    private volatile boolean ended;

    /** How far the paravirtual clock was behind the VM's at the last pause, in nanoseconds. */
    private volatile long lag;

    GuestTime(DeviceFile vm, List<DeviceFile> vcpus, Clock clock) {
        this(vm, vcpus, clock, hasOffsets(vcpus.getFirst()));
    }

    GuestTime(DeviceFile vm, List<DeviceFile> vcpus, Clock clock, boolean offsets) {
        this.vm = vm;
        this.vcpus = vcpus;
        this.clock = clock;
        DeviceFile first = vcpus.getFirst();
        hertz = Request.GET_TSC_KHZ.on(first, 0) * 1000L;
        this.offsets = offsets;
        moment = now();
        clock.onPause(this::paused);
        clock.onResume(this::goOn);
    }

    private static boolean hasOffsets(DeviceFile vcpu) {
        try (Arena local = Arena.ofConfined()) {
            return Request.HAS_DEVICE_ATTR.attempt(vcpu, attribute(local)) == 0;
        }
    }

    /** {@code struct kvm_device_attr}, and behind it the value that it points to. */
    private static MemorySegment attribute(Arena arena) {
        MemorySegment a = arena.allocate(32, 8);
        a.set(JAVA_INT, 4, TSC_CONTROL);
        a.set(JAVA_LONG, 8, TSC_OFFSET);
        a.set(JAVA_LONG, 16, a.address() + 24);
        return a;
    }

    private long offset(DeviceFile vcpu) {
        if (!offsets) {
            return 0;
        }
        try (Arena local = Arena.ofConfined()) {
            MemorySegment a = attribute(local);
            Request.GET_DEVICE_ATTR.on(vcpu, a);
            return a.get(JAVA_LONG, 24);
        }
    }

    private static void offset(DeviceFile vcpu, long value) {
        try (Arena local = Arena.ofConfined()) {
            MemorySegment a = attribute(local);
            a.set(JAVA_LONG, 24, value);
            Request.SET_DEVICE_ATTR.on(vcpu, a);
        }
    }

    /**
     * Looks at both clocks. That of the VM comes first: if the thread is held up in between, the
     * counters are ahead afterwards, and never behind what a guest has seen.
     */
    private Moment now() {
        long nanos = clock.nanos();
        DeviceFile first = vcpus.getFirst();
        return new Moment(nanos, ModelSpecific.read(first, ModelSpecific.TSC) - offset(first));
    }

    /** What the counters would show without their offsets at a time of the VM's clock. */
    private long ticksAt(long nanos) {
        Moment m = moment;
        return m.ticks + ticks(nanos - m.nanos);
    }

    private long ticks(long nanos) {
        return nanos / SECOND * hertz + nanos % SECOND * hertz / SECOND;
    }

    /** A vCPU's thread has left the guest: the VM may be about to pause. */
    void look(int index) {
        // The counter of another vCPU cannot be read while that runs.
        if (index == 0 && !clock.paused()) {
            moment = now();
        }
    }

    /** Reads both of KVM's clocks, and returns the time at which the VM's is to pause. */
    private long paused(long nanos) {
        try (Arena local = Arena.ofConfined()) {
            MemorySegment data = local.allocate(Request.GET_CLOCK.bytes, 8);
            Request.GET_CLOCK.on(vm, data);
            long seen = data.get(JAVA_LONG, 0);
            long later = Math.max(nanos, seen);
            lag = later - seen;
            moment = new Moment(later, now().ticks);
            return later;
        } catch (LinuxException e) {
            if (!ended) {
                throw e;
            }
            return nanos;
        }
    }

    /** Called when the VM resumes, before any vCPU runs. */
    private void goOn() {
        try {
            if (offsets) {
                skip();
            }
            moment = now();
            try (Arena local = Arena.ofConfined()) {
                MemorySegment data = local.allocate(Request.SET_CLOCK.bytes, 8);
                data.set(JAVA_LONG, 0, clock.nanos() - lag);
                Request.SET_CLOCK.on(vm, data);
            }
            // A guest with this clock learns that it was paused; others have no such page.
            vcpus.forEach(vcpu -> Request.KVMCLOCK_CTRL.attempt(vcpu, MemorySegment.NULL));
        } catch (LinuxException e) {
            if (!ended) {
                throw e;
            }
        }
    }

    /** Moves the counters back by the ticks that elapsed while the VM was paused. */
    private void skip() {
        DeviceFile first = vcpus.getFirst();
        // In this order they are rather ahead, too.
        long ticks = ModelSpecific.read(first, ModelSpecific.TSC) - offset(first);
        long stood = ticks - ticksAt(clock.nanos());
        for (DeviceFile vcpu : vcpus) {
            long deadline = ModelSpecific.read(vcpu, ModelSpecific.TSC_DEADLINE);
            offset(vcpu, offset(vcpu) - stood);
            if (deadline != 0) {
                // KVM has set its timer by the counter as it was.
                ModelSpecific.write(vcpu, ModelSpecific.TSC_DEADLINE, deadline);
            }
        }
    }

    /** The VM is gone, but not its clock. */
    void end() {
        ended = true;
    }

    /** The frequency of the counters. */
    long hertz() {
        return hertz;
    }

    /** What the VM's clock shows when the counter of a vCPU reaches a value; at least 1. */
    long nanosAt(DeviceFile vcpu, long value) {
        TimeStampCounter now = counter(vcpu);
        long left = value - now.value();
        return Math.max(1, now.clock() + left / hertz * SECOND + left % hertz * SECOND / hertz);
    }

    /** What the counter of a vCPU shows at a time of the VM's clock. */
    long valueAt(DeviceFile vcpu, long nanos) {
        TimeStampCounter now = counter(vcpu);
        return now.value() + ticks(nanos - now.clock());
    }

    /** The counter of a vCPU that does not run. */
    TimeStampCounter counter(DeviceFile vcpu) {
        long nanos = clock.nanos();
        long value =
                offsets || clock.paused()
                        ? ticksAt(nanos) + offset(vcpu)
                        : ModelSpecific.read(vcpu, ModelSpecific.TSC);
        return new TimeStampCounter(value, nanos, hertz);
    }

    /**
     * Makes a vCPU's counter continue from another's value. No vCPU may be running.
     *
     * @throws IllegalArgumentException if this host does not support the frequency
     */
    void counter(DeviceFile vcpu, TimeStampCounter tsc) {
        frequency(tsc.hertz());
        lag = 0;
        if (offsets) {
            offset(vcpu, tsc.value() - ticksAt(tsc.clock()));
        } else {
            long nanos = clock.nanos();
            long value = tsc.value() + ticks(nanos - tsc.clock());
            // KVM takes 0, or a value within a second of the last one, for a request to match that
            // counter. This suits the further vCPUs, but the first must begin anew.
            if (vcpu.equals(vcpus.getFirst())) {
                ModelSpecific.write(vcpu, ModelSpecific.TSC, value + DISTANT_TICKS);
                moment = new Moment(nanos, value);
            }
            ModelSpecific.write(vcpu, ModelSpecific.TSC, value == 0 ? 1 : value);
        }
    }

    /**
     * Sets a vCPU's frequency; returns false if the host cannot provide it. Without TSC scaling KVM
     * accepts a higher one, but then the counter lags and jumps.
     */
    static boolean setFrequency(DeviceFile vm, DeviceFile vcpu, long kilohertz) {
        long now = Request.GET_TSC_KHZ.on(vcpu, 0);
        boolean near = Math.abs(kilohertz - now) * 1_000_000 <= now * TOLERANCE_PPM;
        return (near || Request.CHECK_EXTENSION.on(vm, Capability.TSC_CONTROL) != 0)
                && Request.SET_TSC_KHZ.attempt(vcpu, MemorySegment.ofAddress(kilohertz)) >= 0;
    }

    private void frequency(long wanted) {
        long kilohertz = wanted / 1000;
        if (kilohertz * 1000 == hertz) {
            return;
        }
        for (DeviceFile vcpu : vcpus) {
            if (!setFrequency(vm, vcpu, kilohertz)) {
                throw new IllegalArgumentException(
                        ("its guest's TSC runs at %d MHz, but KVM on this host supports only %d;"
                                        + " the software CPU supports both")
                                .formatted(kilohertz / 1000, hertz / 1_000_000));
            }
        }
        hertz = kilohertz * 1000;
        moment = now();
    }
}
