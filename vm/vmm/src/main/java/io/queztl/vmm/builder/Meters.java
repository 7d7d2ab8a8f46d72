package io.queztl.vmm.builder;

import io.queztl.machine.time.TrafficMeter;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;

/** What goes through the disks and networks of a VM. */
public final class Meters {
    /**
     * One way through one device.
     *
     * @param device such as {@code disk0}
     * @param way {@code read}, {@code write}, {@code flush}, {@code send} or {@code receive}
     */
    public record Way(String device, String way, TrafficMeter.Traffic traffic) {}

    private record Named(String device, String way, TrafficMeter meter) {}

    private final List<Named> all = new CopyOnWriteArrayList<>();

    Meters() {}

    TrafficMeter of(String device, String way) {
        Named named = new Named(device, way, new TrafficMeter());
        all.add(named);
        return named.meter;
    }

    void remove(String device) {
        all.removeIf(each -> each.device.equals(device));
    }

    /** All so far. */
    public List<Way> traffic() {
        List<Way> ways = new ArrayList<>();
        for (Named each : all) {
            ways.add(new Way(each.device, each.way, each.meter.traffic()));
        }
        return ways;
    }
}
