package io.queztl.runner.boot;

import io.queztl.devices.vfio.HostPci;
import io.queztl.guests.stock.PciDrivers;
import io.queztl.guests.stock.StockGuest;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.VfioConfig;
import java.io.IOException;
import java.io.PrintStream;
import java.util.ArrayList;
import java.util.List;

/** The drivers that the stock guest and images load for the devices of {@code --vfio}. */
final class AssignedDrivers {
    private AssignedDrivers() {}

    /** Returns the drivers, and warns of each device for which the kernel has no module. */
    static List<List<String>> of(
            List<DeviceConfig> devices, StockGuest kernel, PrintStream warnings)
            throws IOException {
        List<List<String>> drivers = new ArrayList<>();
        for (DeviceConfig device : devices) {
            if (device instanceof VfioConfig assigned) {
                String alias = HostPci.ofHost().moduleAlias(assigned.address());
                List<String> found = PciDrivers.find(kernel.modules(), alias);
                if (!found.isEmpty()) {
                    drivers.add(found);
                } else {
                    warnings.println(
                            "queztl: warning: this guest has no module for %s; unless its driver is built in, run 'debian' or a --distro."
                                    .formatted(assigned.describe()));
                }
            }
        }
        return drivers;
    }
}
