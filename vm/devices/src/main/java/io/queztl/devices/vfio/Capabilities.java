package io.queztl.devices.vfio;

import static io.queztl.devices.vfio.HostDevice.CONFIG;

import io.queztl.devices.pci.PciConfigSpace;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Finds the capabilities of a host device (PCI Express Base specification 3.0, 7.5 to 7.9). */
final class Capabilities {
    static final int POWER = 0x01, MSI = 0x05, EXPRESS = 0x10, MSIX = 0x11;
    private static final int FIRST = 0x40, FIRST_EXTENDED = 0x100;

    /** No list is longer, unless it has a loop. */
    private static final int MOST = 48, MOST_EXTENDED = 480;

    private static final int STATUS_HAS_LIST = 1 << 4;

    private final Map<Integer, Integer> offsets = new HashMap<>();
    private final List<Integer> extended = new ArrayList<>();

    Capabilities(HostDevice host) {
        boolean listed = (host.read(CONFIG, PciConfigSpace.STATUS, 2) & STATUS_HAS_LIST) != 0;
        int at = listed ? (int) host.read(CONFIG, PciConfigSpace.CAPABILITIES, 1) & 0xfc : 0;
        for (int n = 0; n < MOST && at >= FIRST; n++) {
            int header = (int) host.read(CONFIG, at, 2);
            offsets.putIfAbsent(header & 0xff, at);
            at = header >> 8 & 0xfc;
        }
        at = host.size(CONFIG) > FIRST_EXTENDED ? FIRST_EXTENDED : 0;
        for (int n = 0; n < MOST_EXTENDED && at >= FIRST_EXTENDED; n++) {
            extended.add(at);
            at = (int) (host.read(CONFIG, at, 4) >>> 20) & 0xffc;
        }
    }

    /** The offset of a capability in the first 256 bytes; 0 if the device lacks it. */
    int offset(int id) {
        return offsets.getOrDefault(id, 0);
    }

    /** The offsets of all extended capabilities. */
    List<Integer> extended() {
        return extended;
    }
}
