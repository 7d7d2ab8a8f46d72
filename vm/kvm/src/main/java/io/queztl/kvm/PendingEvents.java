package io.queztl.kvm;

import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static java.lang.foreign.ValueLayout.JAVA_INT;

import io.queztl.linux.DeviceFile;
import io.queztl.machine.cpu.CpuState.Events;
import io.queztl.machine.cpu.CpuState.Shadow;
import io.queztl.machine.cpu.EventInFlight;
import io.queztl.machine.cpu.EventInFlight.Kind;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;

/**
 * What is on its way to a vCPU, and whether it waits ({@code struct kvm_vcpu_events} and {@code
 * kvm_mp_state}).
 *
 * <pre>
 *  0 exception: injected, vector, has_error_code, pending   4 its error code
 *  8 interrupt: injected, vector, soft, shadow             12 NMI: injected, pending, masked
 * 20 which of the parts below and above are to be taken
 * </pre>
 */
final class PendingEvents {
    private static final int EXCEPTION = 0, ERROR_CODE = 4, INTERRUPT = 8, SHADOW = 11, NMI = 12;
    private static final int FLAGS = 20, TAKE_NMI_PENDING = 1, TAKE_SHADOW = 4;
    private static final int SHADOW_MOV_SS = 1, SHADOW_STI = 2;

    /** States of a processor; 1 and 2 wait for SIPI, 1 only after INIT. */
    private static final int RUNNABLE = 0, UNINITIALIZED = 1, INIT_RECEIVED = 2, HALTED = 3;

    private PendingEvents() {}

    static Events read(DeviceFile vcpu) {
        try (Arena local = Arena.ofConfined()) {
            // First, since KVM acts upon INIT and SIPI when it is asked.
            MemorySegment state = local.allocate(Request.GET_MP_STATE.bytes, 4);
            Request.GET_MP_STATE.on(vcpu, state);
            int activity = state.get(JAVA_INT, 0);
            MemorySegment e = local.allocate(Request.GET_VCPU_EVENTS.bytes, 8);
            Request.GET_VCPU_EVENTS.on(vcpu, e);
            int shadow = e.get(JAVA_BYTE, SHADOW);
            return new Events(
                    activity == HALTED,
                    activity == UNINITIALIZED || activity == INIT_RECEIVED,
                    false,
                    -1,
                    e.get(JAVA_BYTE, NMI + 1) != 0,
                    e.get(JAVA_BYTE, NMI + 2) != 0,
                    // AMD's CPUs do not say which: then both are set.
                    (shadow & SHADOW_STI) != 0
                            ? Shadow.STI
                            : shadow != 0 ? Shadow.MOV_SS : Shadow.NONE,
                    inFlight(e),
                    false);
        }
    }

    private static EventInFlight inFlight(MemorySegment e) {
        if (e.get(JAVA_BYTE, EXCEPTION) != 0 || e.get(JAVA_BYTE, EXCEPTION + 3) != 0) {
            boolean code = e.get(JAVA_BYTE, EXCEPTION + 2) != 0;
            return new EventInFlight(
                    Kind.EXCEPTION,
                    e.get(JAVA_BYTE, EXCEPTION + 1) & 0xff,
                    code ? e.get(JAVA_INT, ERROR_CODE) : EventInFlight.NO_ERROR_CODE,
                    0);
        }
        if (e.get(JAVA_BYTE, INTERRUPT) != 0 && e.get(JAVA_BYTE, INTERRUPT + 2) == 0) {
            int vector = e.get(JAVA_BYTE, INTERRUPT + 1) & 0xff;
            return new EventInFlight(Kind.INTERRUPT, vector, EventInFlight.NO_ERROR_CODE, 0);
        }
        if (e.get(JAVA_BYTE, NMI) != 0) {
            return new EventInFlight(Kind.NMI, 2, EventInFlight.NO_ERROR_CODE, 0);
        }
        return EventInFlight.NONE;
    }

    /** Puts them back; INIT and SIPI, which KVM has with the local APIC, are the caller's. */
    static void write(DeviceFile vcpu, Events events) {
        try (Arena local = Arena.ofConfined()) {
            MemorySegment e = local.allocate(Request.SET_VCPU_EVENTS.bytes, 8);
            EventInFlight f = events.inFlight();
            byte one = 1;
            switch (f.kind()) {
                case NONE -> {}
                case EXCEPTION -> {
                    e.set(JAVA_BYTE, EXCEPTION, one);
                    e.set(JAVA_BYTE, EXCEPTION + 1, (byte) f.vector());
                    if (f.errorCode() != EventInFlight.NO_ERROR_CODE) {
                        e.set(JAVA_BYTE, EXCEPTION + 2, one);
                        e.set(JAVA_INT, ERROR_CODE, f.errorCode());
                    }
                }
                case INTERRUPT -> {
                    e.set(JAVA_BYTE, INTERRUPT, one);
                    e.set(JAVA_BYTE, INTERRUPT + 1, (byte) f.vector());
                }
                case NMI -> e.set(JAVA_BYTE, NMI, one);
            }
            // The software CPU can be saved after STI and HLT with the shadow still set. KVM would
            // never wake such a vCPU.
            int shadow =
                    switch (events.halted() ? Shadow.NONE : events.shadow()) {
                        case NONE -> 0;
                        case STI -> SHADOW_STI;
                        case MOV_SS -> SHADOW_MOV_SS;
                    };
            e.set(JAVA_BYTE, SHADOW, (byte) shadow);
            e.set(JAVA_BYTE, NMI + 1, (byte) (events.nmiPending() ? 1 : 0));
            e.set(JAVA_BYTE, NMI + 2, (byte) (events.nmiBlocked() ? 1 : 0));
            e.set(JAVA_INT, FLAGS, TAKE_NMI_PENDING | TAKE_SHADOW);
            Request.SET_VCPU_EVENTS.on(vcpu, e);
            MemorySegment state = local.allocate(Request.SET_MP_STATE.bytes, 4);
            boolean halted = events.halted() && !events.unhalted();
            int activity = events.waitForSipi() ? INIT_RECEIVED : halted ? HALTED : RUNNABLE;
            state.set(JAVA_INT, 0, activity);
            Request.SET_MP_STATE.on(vcpu, state);
        }
    }
}
