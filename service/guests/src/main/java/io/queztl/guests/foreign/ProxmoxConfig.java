package io.queztl.guests.foreign;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Reads a file of {@code /etc/pve/qemu-server}, or the output of {@code qm config} (qm.conf(5)).
 */
final class ProxmoxConfig {
    private static final Pattern LINE = Pattern.compile("([a-z][a-z0-9_-]*):\\s*(.*)");
    private static final Pattern DISK = Pattern.compile("(virtio|scsi|sata|ide)[0-9]{1,2}");
    private static final Pattern CARD =
            Pattern.compile("(?:^|,)([\\w-]+)=(\\p{XDigit}{2}(?::\\p{XDigit}{2}){5})");
    private static final String LOST =
            "(hostpci|usb|tpmstate|virtiofs|audio|ipconfig)[0-9]+|args|watchdog";

    private ProxmoxConfig() {}

    static ForeignVm read(String text) throws IOException {
        Map<String, String> values = values(text);
        ForeignVm vm = new ForeignVm();
        vm.name = values.get("name");
        vm.uefi = "ovmf".equals(values.get("bios"));
        vm.cpus =
                ForeignVm.amount(
                        "number of CPUs",
                        values.getOrDefault("cores", "1"),
                        ForeignVm.amount(
                                "number of sockets", values.getOrDefault("sockets", "1"), 1));
        if (values.get("vcpus") instanceof String online) {
            vm.cpus = ForeignVm.amount("number of CPUs", online, 1);
        }
        vm.memoryBytes =
                ForeignVm.amount(
                        "memory", main(values.getOrDefault("memory", "512"), "current"), 1L << 20);
        if (option(values.getOrDefault("smbios1", ""), "uuid") instanceof String uuid) {
            vm.uuid(uuid);
        }
        if (values.get("efidisk0") instanceof String flash) {
            vm.variables = disk(flash, vm);
        }
        List<String> order =
                List.of(
                        Objects.requireNonNullElse(
                                        option(values.getOrDefault("boot", ""), "order"),
                                        values.getOrDefault("bootdisk", ""))
                                .split(";", -1));
        List<String> keys = new ArrayList<>(values.keySet());
        keys.sort(
                Comparator.<String>comparingInt(key ->
                                order.contains(key) && DISK.matcher(key).matches()
                                        ? order.indexOf(key)
                                        : order.size())
                        .thenComparingInt(String::length));
        for (String key : keys) {
            add(key, values.getOrDefault(key, ""), vm);
        }
        return vm;
    }

    /** Snapshots and pending changes follow in sections of their own. */
    private static Map<String, String> values(String text) throws IOException {
        Map<String, String> values = new TreeMap<>();
        for (String line :
                text.lines().map(String::strip).takeWhile(each -> !each.startsWith("[")).toList()) {
            Matcher pair = LINE.matcher(line);
            if (pair.matches()) {
                values.put(pair.group(1), pair.group(2));
            } else if (!line.isEmpty() && !line.startsWith("#")) {
                throw new IOException(
                        "'%s' is not a line of a Proxmox VM's configuration"
                                .formatted(ForeignVm.shown(line)));
            }
        }
        return values;
    }

    private static void add(String key, String value, ForeignVm vm) throws IOException {
        Matcher disk = DISK.matcher(key);
        if (disk.matches() && "cdrom".equals(option(value, "media"))) {
            vm.lose(
                    "the %s drive '%s'"
                            .formatted(value.contains("cloudinit") ? "cloud-init" : "CD-ROM", key));
        } else if (disk.matches()) {
            vm.disks.add(disk(value, vm));
            vm.becomesVirtio("disk controller", disk.group(1));
        } else if (key.matches("net[0-9]{1,2}")) {
            Matcher card = CARD.matcher(value);
            boolean found = card.find();
            vm.addCard(found ? card.group(2) : "");
            vm.becomesVirtio(
                    "network card",
                    found && !card.group(1).equals("macaddr")
                            ? card.group(1)
                            : main(value, "model"));
        } else if (key.matches(LOST)) {
            vm.lose("the setting '%s'".formatted(ForeignVm.shown(key)));
        }
    }

    private static ForeignVm.Disk disk(String value, ForeignVm vm) throws IOException {
        String volume = main(value, "file");
        String file =
                ForeignVm.baseName(
                        volume.startsWith("/")
                                ? volume
                                : volume.substring(volume.indexOf(':') + 1));
        return new ForeignVm.Disk(
                file,
                Objects.requireNonNullElse(option(value, "format"), ForeignVm.formatOf(file)),
                vm.serial(Objects.toString(option(value, "serial"), "")),
                "1".equals(option(value, "ro")));
    }

    /** Returns the option whose key may be left out. */
    private static String main(String value, String key) {
        return Objects.requireNonNullElse(option(value, key), value.split(",", -1)[0]);
    }

    private static @Nullable String option(String value, String key) {
        for (String part : value.split(",", -1)) {
            if (part.startsWith(key + "=")) {
                return part.substring(key.length() + 1);
            }
        }
        return null;
    }
}
