package io.queztl.guests.stock;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;

/** Chooses drivers for assigned PCI devices in guests without udev, by the modules' aliases. */
public final class PciDrivers {
    /** NVMe, SATA, and common network cards that need neither firmware nor a PHY driver. */
    public static final List<String> ALL =
            List.of(
                    "nvme", "ahci", "sd_mod", "e1000", "e1000e", "igb", "igbvf", "igc", "ixgbe",
                    "ixgbevf", "i40e", "iavf");

    private PciDrivers() {}

    /**
     * Returns those of {@link #ALL} that a device needs, its own first; empty if none drives it.
     *
     * @param modules {@link StockGuest#modules}
     * @param alias the device's {@code modalias} in sysfs
     */
    public static List<String> find(Path modules, String alias) throws IOException {
        for (String driver : ALL) {
            Path file = modules.resolve(driver + ".ko");
            if (Files.exists(file)) {
                for (String pattern : ModuleFile.values(Files.readAllBytes(file), "alias")) {
                    if (alias.matches(Pattern.quote(pattern).replace("*", "\\E.*\\Q"))) {
                        return driver.equals("ahci") ? List.of(driver, "sd_mod") : List.of(driver);
                    }
                }
            }
        }
        return List.of();
    }
}
