package io.queztl.devices.vfio;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The host's PCI devices and IOMMU groups, as sysfs shows them, and what keeps them from being
 * assigned. It opens no device.
 */
public final class HostPci {
    /** What to do on a host without IOMMU groups. */
    public static final String ENABLE_IOMMU =
            "enable VT-d or AMD-Vi in the host's firmware, and on Intel boot Linux with intel_iommu=on";

    /** Drivers that do no DMA, so that VFIO accepts them in a group; and no driver. */
    private static final Set<String> HARMLESS = Set.of("", "pci-stub", "pcieport");

    private static final int CAP_IPC_LOCK = 14;
    private static final int HOST_BRIDGE = 0x0600, PCI_BRIDGE = 0x0604;

    private final Path root;

    /**
     * A PCI function.
     *
     * @param id vendor and device, such as {@code 8086:10d3}
     * @param classCode base class, subclass and programming interface
     * @param driver empty if it has none
     * @param group its IOMMU group; -1 if it has none
     */
    public record Function(String address, String id, int classCode, String driver, int group) {
        /** Whether it is part of the bus itself, which VFIO cannot take. */
        public boolean isBridge() {
            return classCode >> 8 == HOST_BRIDGE || classCode >> 8 == PCI_BRIDGE;
        }

        /** Whether its driver is {@code vfio-pci}, or a vendor's variant of that. */
        public boolean isBound() {
            return driver.replace('_', '-').endsWith("vfio-pci");
        }

        /** Whether its driver keeps VFIO from using any device of the group. */
        public boolean blocksGroup() {
            return !isBound() && !HARMLESS.contains(driver);
        }
    }

    /**
     * @param root the folder that contains {@code sys}, {@code proc} and {@code dev}
     */
    public HostPci(Path root) {
        this.root = root;
    }

    /** Returns that of this host. */
    public static HostPci ofHost() {
        return new HostPci(Path.of("/"));
    }

    /** Returns all functions, in the order of their addresses. */
    public List<Function> functions() {
        List<Function> all = new ArrayList<>();
        try (Stream<Path> folders = Files.list(root.resolve("sys/bus/pci/devices"))) {
            folders.sorted().forEach(folder -> all.add(read(folder)));
        } catch (IOException e) {
            // The host has no PCI bus, or hides it.
        }
        return all;
    }

    private static Function read(Path folder) {
        String group = linkName(folder.resolve("iommu_group"));
        return new Function(
                String.valueOf(folder.getFileName()),
                "%04x:%04x".formatted(number(folder, "vendor"), number(folder, "device")),
                number(folder, "class"),
                linkName(folder.resolve("driver")),
                group.matches("\\d{1,9}") ? Integer.parseInt(group) : -1);
    }

    private static int number(Path folder, String name) {
        try {
            return Integer.decode(Files.readString(folder.resolve(name)).strip());
        } catch (IOException | NumberFormatException e) {
            return 0; // the device is being removed
        }
    }

    private static String linkName(Path link) {
        try {
            return String.valueOf(Files.readSymbolicLink(link).getFileName());
        } catch (IOException e) {
            return "";
        }
    }

    /**
     * Finds a function that this process can open, unless another one has.
     *
     * @throws IOException with the end of an error message: the reason and the remedy
     */
    public Function assignable(String address) throws IOException {
        List<Function> all = functions();
        Function device =
                all.stream()
                        .filter(each -> each.address.equals(address))
                        .findFirst()
                        .orElseThrow(() ->
                                new IOException(
                                        "the host has no such PCI device; 'lspci -D' lists them"));
        if (obstacle(device, all) instanceof String obstacle) {
            throw new IOException(obstacle);
        }
        return device;
    }

    private @Nullable String obstacle(Function device, List<Function> all) {
        if (device.group < 0) {
            return "the host has no active IOMMU; " + ENABLE_IOMMU;
        }
        if (device.isBridge()) {
            return "it is a bridge; assign the devices behind it";
        }
        if (!device.isBound()) {
            return "it is bound to %s, not to vfio-pci; as root, run '%s'"
                    .formatted(
                            device.driver.isEmpty() ? "no driver" : "the driver " + device.driver,
                            bindCommand(device.address));
        }
        for (Function other : all) {
            if (other.group == device.group && other.blocksGroup()) {
                return "it shares IOMMU group %d with %s, which the driver %s uses; bind that to vfio-pci too, or move the card to another slot"
                        .formatted(device.group, other.address, other.driver);
            }
        }
        return accessProblem(device.group);
    }

    /** Returns the text by which Linux chooses a function's driver. */
    public String moduleAlias(String address) throws IOException {
        return Files.readString(root.resolve("sys/bus/pci/devices/" + address + "/modalias"))
                .strip();
    }

    /** Returns the command that binds a device to {@code vfio-pci}. */
    public static String bindCommand(String address) {
        return "driverctl set-override %s vfio-pci".formatted(address);
    }

    /** Returns why this process cannot open a group that has a bound device, or null if it can. */
    public @Nullable String accessProblem(int group) {
        for (Path file : List.of(groupFile(group), containerFile())) {
            if (!Files.exists(file)) {
                return "%s is missing; in a container, pass it in with --device".formatted(file);
            }
            if (!Files.isReadable(file) || !Files.isWritable(file)) {
                return "this user cannot open %s; as root, run 'chown %s %s'"
                        .formatted(file, System.getProperty("user.name"), file);
            }
        }
        return null;
    }

    Path groupFile(int group) {
        return root.resolve("dev/vfio/" + group);
    }

    Path containerFile() {
        return root.resolve("dev/vfio/vfio");
    }

    /** Returns how many bytes this process may lock; {@link Long#MAX_VALUE} for any number. */
    public long lockedMemoryLimit() {
        String capabilities = field("status", "CapEff:");
        if (capabilities.matches("\\p{XDigit}{1,16}")
                && (Long.parseUnsignedLong(capabilities, 16) >>> CAP_IPC_LOCK & 1) != 0) {
            return Long.MAX_VALUE;
        }
        String limit = field("limits", "Max locked memory");
        return limit.matches("\\d{1,18}") ? Long.parseLong(limit) : Long.MAX_VALUE;
    }

    /** Returns the first word after a label in one of this process's files; empty if none. */
    private String field(String file, String label) {
        try {
            for (String line : Files.readAllLines(root.resolve("proc/self/" + file))) {
                if (line.startsWith(label)) {
                    return line.substring(label.length()).strip().split("\\s+", 2)[0];
                }
            }
        } catch (IOException e) {
            // Then only the kernel knows.
        }
        return "";
    }
}
