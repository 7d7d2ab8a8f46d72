package io.queztl.emulator.ops;

import io.queztl.emulator.cpu.Cpu;
import io.queztl.emulator.cpu.GuestException;
import io.queztl.machine.cpu.EventInFlight;

/**
 * What a vCPU does first after its state was replaced, when guest memory is there too: it brings
 * the page of its paravirtual clock up to date, and delivers the event that was in flight.
 */
public final class Restored {
    private Restored() {}

    /** On the vCPU's own thread, between two instructions. */
    public static void begin(Cpu c) {
        KvmClock.update(c);
        EventInFlight e = c.inFlight;
        c.inFlight = EventInFlight.NONE;
        int errorCode =
                e.errorCode() == EventInFlight.NO_ERROR_CODE
                        ? GuestException.NO_ERROR_CODE
                        : e.errorCode();
        switch (e.kind()) {
            case NONE -> {}
            case EXCEPTION -> Delivery.exception(c, e.vector(), errorCode);
            case INTERRUPT -> Delivery.interrupt(c, e.vector());
            case NMI -> Delivery.nmi(c);
        }
    }
}
