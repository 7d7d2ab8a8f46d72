package io.queztl.guests.foreign;

import java.io.IOException;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Reads an OVF descriptor (DMTF DSP0243), with what VMware and VirtualBox add to it. */
final class OvfDescriptor {
    private static final Pattern POWER = Pattern.compile("bytes?\\s*\\*\\s*2\\^([0-4]0)");

    private OvfDescriptor() {}

    static ForeignVm read(Xml envelope) throws IOException {
        List<Xml> systems = envelope.all("VirtualSystem");
        if (systems.size() != 1) {
            throw new IOException(
                    "it describes %d VMs, and must describe one".formatted(systems.size()));
        }
        Xml system = systems.getFirst();
        ForeignVm vm = new ForeignVm();
        vm.name =
                system.children("Name").stream()
                        .findFirst()
                        .map(Xml::text)
                        .orElse(system.attribute("id"));
        String chosen =
                envelope.all("Configuration").stream()
                        .min(
                                Comparator.comparing(
                                        each -> !each.attribute("default").equals("true")))
                        .map(each -> each.attribute("id"))
                        .orElse("");
        for (Xml hardware : system.all("VirtualHardwareSection").stream().limit(1).toList()) {
            for (Xml item : hardware.children("*")) {
                String only = item.attribute("configuration");
                if (item.name().endsWith("Item")
                        && item.attribute("bound").matches("|normal")
                        && (only.isEmpty() || List.of(only.split(" ", -1)).contains(chosen))) {
                    add(item, envelope, vm);
                }
            }
        }
        for (Xml setting : system.all("Config")) {
            switch (setting.attribute("key")) {
                case "firmware" -> vm.uefi = setting.attribute("value").equals("efi");
                case "bootOptions.efiSecureBootEnabled", "uefi.secureBoot.enabled" -> {
                    if (setting.attribute("value").equals("true")) {
                        vm.lose("Secure Boot");
                    }
                }
                default -> {}
            }
        }
        for (Xml machine : system.all("Machine")) {
            addVirtualBox(machine, vm);
        }
        if (!system.all("Property").isEmpty()) {
            vm.lose("the OVF properties, by which the guest may expect its settings");
        }
        return vm;
    }

    /** The numbers are the values of ResourceType in CIM_ResourceAllocationSettingData. */
    private static void add(Xml item, Xml envelope, ForeignVm vm) throws IOException {
        String quantity = item.text("VirtualQuantity");
        switch (item.text("ResourceType")) {
            case "3" -> vm.cpus = ForeignVm.amount("number of CPUs", quantity, 1);
            case "4" ->
                    vm.memoryBytes =
                            ForeignVm.amount(
                                    "memory", quantity, unit(item.text("AllocationUnits")));
            case "6", "20" -> vm.becomesVirtio("disk controller", item.text("ResourceSubType"));
            case "10" -> {
                vm.addCard(item.text("Address"));
                vm.becomesVirtio("network card", item.text("ResourceSubType"));
            }
            case "17" -> addDisk(item.text("HostResource"), envelope, vm);
            case "5", "24" -> {} // the IDE controller that every VM has, and the screen
            default ->
                    vm.lose(
                            "the device '%s'"
                                    .formatted(
                                            ForeignVm.shown(
                                                    item.text("ElementName").isEmpty()
                                                            ? item.text("Caption")
                                                            : item.text("ElementName"))));
        }
    }

    private static long unit(String text) throws IOException {
        String unit = text.toLowerCase(Locale.ROOT);
        Matcher power = POWER.matcher(unit);
        return power.matches()
                ? 1L << Integer.parseInt(power.group(1))
                : switch (unit) {
                    case "byte", "bytes" -> 1;
                    case "kilobytes", "kb" -> 1L << 10;
                    case "megabytes", "mb", "" -> 1L << 20;
                    case "gigabytes", "gb" -> 1L << 30;
                    default ->
                            throw new IOException(
                                    "its memory has the unknown unit '%s'"
                                            .formatted(ForeignVm.shown(text)));
                };
    }

    private static void addDisk(String resource, Xml envelope, ForeignVm vm) throws IOException {
        Xml disk =
                find(envelope, "Disk", "diskId", resource.substring(resource.lastIndexOf('/') + 1));
        if (!disk.attribute("parentRef").isEmpty()) {
            throw new IOException(
                    "a disk has only the changes to another; export the VM without its snapshots");
        }
        if (disk.attribute("fileRef").isEmpty()) {
            vm.lose(
                    "the empty disk '%s'; add one with 'queztl update --add-disk'"
                            .formatted(ForeignVm.shown(disk.attribute("diskId"))));
            return;
        }
        Xml file = find(envelope, "File", "id", disk.attribute("fileRef"));
        String name = file.attribute("href");
        if (!name.equals(ForeignVm.baseName(name)) || !file.attribute("chunkSize").isEmpty()) {
            throw new IOException(
                    "its disk '%s' is not one file beside it".formatted(ForeignVm.shown(name)));
        }
        String declared = disk.attribute("format").toLowerCase(Locale.ROOT);
        String format =
                declared.contains("vmdk")
                        ? "vmdk"
                        : declared.contains("qcow")
                                ? "qcow2"
                                : ForeignVm.formatOf(name.replaceFirst("\\.gz$", ""));
        vm.disks.add(new ForeignVm.Disk(name, format, "", false));
    }

    private static Xml find(Xml envelope, String name, String key, String id) throws IOException {
        return envelope.all(name).stream()
                .filter(each -> each.attribute(key).equals(id))
                .findFirst()
                .orElseThrow(() ->
                        new IOException(
                                "it refers to the %s '%s', which it does not describe"
                                        .formatted(
                                                name.toLowerCase(Locale.ROOT),
                                                ForeignVm.shown(id))));
    }

    /** VirtualBox has the firmware, the UUID and the addresses only in a section of its own. */
    private static void addVirtualBox(Xml machine, ForeignVm vm) throws IOException {
        vm.uefi = machine.attribute("Firmware", "type").startsWith("EFI");
        if (!machine.attribute("uuid").isEmpty()) {
            vm.uuid(machine.attribute("uuid").replaceAll("[{}]", ""));
        }
        List<Xml> adapters =
                machine.all("Adapter").stream()
                        .filter(each -> each.attribute("enabled").equals("true"))
                        .toList();
        if (adapters.size() == vm.cards.size()) {
            vm.cards.clear();
            for (Xml adapter : adapters) {
                vm.addCard(adapter.attribute("MACAddress"));
            }
        }
    }
}
