package io.queztl.guests.foreign;

import io.queztl.devices.net.MacAddress;
import io.queztl.vmm.config.ForeignFormat;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/**
 * What another hypervisor's description says of a VM. A parser fills it. Descriptions are not
 * trusted, so files are known only by their names, without folders.
 */
final class ForeignVm {
    private static final int MAX_DEVICES = 24;

    /**
     * A disk.
     *
     * @param format as qemu-img names it
     */
    record Disk(String file, String format, String serial, boolean readOnly) {}

    @Nullable String name;
    long cpus = 1;
    long memoryBytes = 1L << 30;

    /** Null if the description does not say. */
    @Nullable Boolean uefi;

    @Nullable UUID uuid;

    /** The disk that has the UEFI variables. */
    @Nullable Disk variables;

    /** In the order in which the firmware tries them. */
    final List<Disk> disks = new ArrayList<>();

    /** The addresses of the network cards; empty for one without. */
    final List<String> cards = new ArrayList<>();

    /** What is not kept, in clauses without a full stop. */
    final List<String> losses = new ArrayList<>();

    /** Returns the name of a file without its folder. */
    static String baseName(String path) throws IOException {
        String name = path.substring(Math.max(path.lastIndexOf('/'), path.lastIndexOf('\\')) + 1);
        if (name.matches("\\.{0,2}") || !name.matches("\\P{Cc}{1,255}")) {
            throw new IOException("'%s' is not the name of a file".formatted(shown(path)));
        }
        return name;
    }

    /** Returns the format that a file's name implies, or else raw. */
    static String formatOf(String file) {
        if (file.endsWith("-flat.vmdk")) {
            return "raw"; // the data beside a descriptor
        }
        return ForeignFormat.ofName(file) instanceof ForeignFormat foreign
                ? foreign.extension()
                : file.matches("(?i).*\\.(qcow2?|vhd|qed)")
                        ? file.substring(file.lastIndexOf('.') + 1).toLowerCase(Locale.ROOT)
                        : "raw";
    }

    /** Makes a text of a description fit for a message. */
    static String shown(String text) {
        return "%.100s".formatted(text).replaceAll("[\\p{Cc}\\p{Cf}]", "?");
    }

    /** Reads a positive number of units. */
    static long amount(String what, String text, long unit) throws IOException {
        if (!text.matches("0*[1-9][0-9]{0,17}") || Long.parseLong(text) > Long.MAX_VALUE / unit) {
            throw new IOException(
                    "its %s is '%s', which is no valid amount".formatted(what, shown(text)));
        }
        return Long.parseLong(text) * unit;
    }

    void lose(String what) {
        if (losses.size() < MAX_DEVICES && !losses.contains(what)) {
            losses.add(what);
        }
    }

    /** Notes a device whose driver the guest must exchange for VirtIO's. */
    void becomesVirtio(String kind, String model) {
        if (!model.toLowerCase(Locale.ROOT).matches("virtio(-(non-)?transitional|-net)?")) {
            lose(
                    "the %s model '%s': the guest needs the VirtIO driver"
                            .formatted(kind, shown(model)));
        }
    }

    void uuid(String text) throws IOException {
        if (!text.matches("\\p{XDigit}{8}(-\\p{XDigit}{4}){3}-\\p{XDigit}{12}")) {
            throw new IOException("'%s' is not a UUID".formatted(shown(text)));
        }
        uuid = UUID.fromString(text);
    }

    /** Adds a card; the address may be empty, or lack its colons. */
    void addCard(String mac) throws IOException {
        try {
            cards.add(
                    mac.isEmpty()
                            ? ""
                            : MacAddress.parse(
                                            shown(mac)
                                                    .replaceAll("[-:]", "")
                                                    .replaceAll("..(?!$)", "$0:"))
                                    .toString());
        } catch (IllegalArgumentException e) {
            throw new IOException(e.getMessage(), e);
        }
    }

    /** Returns a serial number, or an empty one if VirtIO has no room for it. */
    String serial(String text) {
        if (text.matches("[ -~]{0,20}") && !text.startsWith("queztl-")) {
            return text;
        }
        lose("the serial number '%s'".formatted(shown(text)));
        return "";
    }

    /** Checks what a parser has filled in. */
    ForeignVm checked() throws IOException {
        if (disks.isEmpty()) {
            throw new IOException("it has no disk in a file");
        }
        if (disks.size() + cards.size() > MAX_DEVICES) {
            throw new IOException(
                    "it has more than %d disks and network cards".formatted(MAX_DEVICES));
        }
        return this;
    }
}
