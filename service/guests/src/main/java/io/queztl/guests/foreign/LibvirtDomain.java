package io.queztl.guests.foreign;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;

/** Reads the output of {@code virsh dumpxml} (libvirt's "Domain XML format"). */
final class LibvirtDomain {
    /** Devices that Queztl has in a form of its own, or that no guest depends on. */
    private static final String REPLACED =
            "emulator|controller|serial|console|input|graphics|video|rng|memballoon|audio|redirdev";

    private LibvirtDomain() {}

    static ForeignVm read(Xml domain) throws IOException {
        ForeignVm vm = new ForeignVm();
        vm.uefi = false;
        for (Xml part : domain.children("*")) {
            switch (part.name()) {
                case "name" -> vm.name = part.text();
                case "uuid" -> vm.uuid(part.text());
                case "vcpu" ->
                        vm.cpus =
                                ForeignVm.amount(
                                        "number of CPUs",
                                        part.attribute("current").isEmpty()
                                                ? part.text()
                                                : part.attribute("current"),
                                        1);
                case "memory" ->
                        vm.memoryBytes =
                                ForeignVm.amount(
                                        "memory", part.text(), unit(part.attribute("unit")));
                case "os" -> readBoot(part, vm);
                case "devices" -> readDevices(part, vm);
                default -> {}
            }
        }
        return vm;
    }

    private static long unit(String text) throws IOException {
        String unit = text.isEmpty() ? "k" : text.toLowerCase(Locale.ROOT);
        if (!unit.matches("b|bytes?|[kmgt](i?b)?")) {
            throw new IOException(
                    "its memory has the unknown unit '%s'".formatted(ForeignVm.shown(text)));
        }
        return Math.powExact(unit.matches(".b") ? 1000L : 1024L, "bkmgt".indexOf(unit.charAt(0)));
    }

    private static void readBoot(Xml os, ForeignVm vm) throws IOException {
        String architecture = os.attribute("type", "arch");
        if (!architecture.matches("|x86_64|i686")) {
            throw new IOException(
                    "it is for %s, and Queztl runs only x86 guests"
                            .formatted(ForeignVm.shown(architecture)));
        }
        vm.uefi =
                os.attribute("firmware").equals("efi")
                        || os.attribute("loader", "type").equals("pflash");
        if (!os.text("nvram").isEmpty()) {
            String format = os.attribute("nvram", "format");
            vm.variables =
                    new ForeignVm.Disk(
                            ForeignVm.baseName(os.text("nvram")),
                            format.isEmpty() ? "raw" : format,
                            "",
                            false);
        }
        if (os.attribute("loader", "secure").equals("yes")) {
            vm.lose("Secure Boot");
        }
        if (!os.text("kernel").isEmpty()) {
            vm.lose("the kernel of the host that it has booted; its disk needs a boot loader");
        }
    }

    private static void readDevices(Xml devices, ForeignVm vm) throws IOException {
        List<Xml> disks = new ArrayList<>(devices.children("disk"));
        disks.sort(
                Comparator.comparingInt(each ->
                        each.attribute("boot", "order").matches("[0-9]{1,4}")
                                ? Integer.parseInt(each.attribute("boot", "order"))
                                : Integer.MAX_VALUE));
        for (Xml disk : disks) {
            addDisk(disk, vm);
        }
        for (Xml device : devices.children("*")) {
            if (device.name().equals("interface")) {
                vm.addCard(device.attribute("mac", "address"));
                vm.becomesVirtio("network card", device.attribute("model", "type"));
            } else if (!device.name().matches("disk|" + REPLACED)) {
                vm.lose("the device '%s'".formatted(ForeignVm.shown(device.name())));
            }
        }
    }

    private static void addDisk(Xml disk, ForeignVm vm) throws IOException {
        String target = ForeignVm.shown(disk.attribute("target", "dev"));
        if (!disk.attribute("device").matches("|disk")) {
            vm.lose(
                    "the %s drive '%s'"
                            .formatted(ForeignVm.shown(disk.attribute("device")), target));
            return;
        }
        String source =
                Stream.of("file", "dev", "volume")
                        .map(key -> disk.attribute("source", key))
                        .filter(each -> !each.isEmpty())
                        .findFirst()
                        .orElseThrow(() ->
                                new IOException(
                                        "its disk '%s' is not in a file; copy it to one, and name that in the description"
                                                .formatted(target)));
        String format = disk.attribute("driver", "type");
        vm.disks.add(
                new ForeignVm.Disk(
                        ForeignVm.baseName(source),
                        format.isEmpty() ? "raw" : format,
                        vm.serial(disk.text("serial")),
                        !disk.children("readonly").isEmpty()));
        vm.becomesVirtio("disk controller", disk.attribute("target", "bus"));
    }
}
