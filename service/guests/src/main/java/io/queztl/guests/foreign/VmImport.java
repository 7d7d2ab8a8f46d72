package io.queztl.guests.foreign;

import io.queztl.api.spec.CloudInit;
import io.queztl.api.spec.FirstBoot;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecBuilder;
import io.queztl.base.CommandException;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.devices.net.MacAddress;
import io.queztl.devices.net.user.UserNetworkOptions;
import io.queztl.guests.identity.StoredIdentity;
import io.queztl.guests.oci.DiskCopy;
import io.queztl.guests.stock.StockFirmware;
import io.queztl.images.disk.DiskImage;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.ImageOptions;
import io.queztl.images.disk.Images;
import io.queztl.images.partition.DiskFormatException;
import io.queztl.images.partition.DiskSlice;
import io.queztl.images.partition.Partition;
import io.queztl.images.partition.PartitionTable;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.Reasons;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.DisplayConfig;
import io.queztl.vmm.config.ForeignFormat;
import io.queztl.vmm.config.NetConfig;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.UUID;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Turns another hypervisor's VM into the description and files of one of Queztl's. Its source is
 * only read. An {@link IOException} has the reason why it cannot be imported, as a clause.
 */
public final class VmImport implements AutoCloseable {
    private static final String DISKS = "attached";
    private static final int CLUSTER = 64 << 10;
    private static final String EFI_PARTITION = "c12a7328-f81f-11d2-ba4b-00a0c93ec93b|ef";
    private static final String BIOS_PARTITION = "21686148-6449-6e6f-744e-656564454649";

    /** The header of the firmware volume, which has the size and layout of the variables. */
    private static final int VARIABLES_HEADER = 0x48;

    private final Home home;
    private final SourceFiles files;
    private final ForeignVm vm;
    private final List<DiskConfig> disks = new ArrayList<>();

    private VmImport(Home home, SourceFiles files, ForeignVm vm) {
        this.home = home;
        this.files = files;
        this.vm = vm;
    }

    /**
     * Reads a description, or makes one up for a disk. The extension says which it is.
     *
     * @param diskFolder has the files that a description names; null for the description's own
     */
    public static VmImport open(Home home, Path source, @Nullable Path diskFolder)
            throws IOException {
        if (!Files.isRegularFile(source)) {
            throw new IOException("it is not a file");
        }
        String name = String.valueOf(source.getFileName());
        String kind = name.substring(name.lastIndexOf('.') + 1).toLowerCase(Locale.ROOT);
        boolean disk = kind.matches("vmdk|vhdx|vdi|qcow2|raw");
        if (!disk && !kind.matches("ova|ovf|xml|conf")) {
            throw new IOException(
                    "its name must end in .ova, .ovf, .xml (libvirt), .conf (Proxmox), .vmdk, .vhdx, .vdi, .qcow2 or .raw");
        }
        if (diskFolder != null && (disk || kind.startsWith("ov"))) {
            throw CommandException.usage(
                    "--disks is for descriptions of libvirt and Proxmox; leave it out.");
        }
        SourceFiles files =
                kind.equals("ova")
                        ? SourceFiles.ofArchive(source)
                        : SourceFiles.ofFolder(
                                Objects.requireNonNullElse(
                                        diskFolder, source.toAbsolutePath().resolveSibling("")),
                                disk || diskFolder != null);
        try {
            ForeignVm vm =
                    switch (kind) {
                        case "ova" -> ofXml(files.readChecked(files.descriptor()));
                        case "ovf" -> ofXml(files.readChecked(name));
                        case "xml" -> ofXml(SourceFiles.text(Files.newInputStream(source)));
                        case "conf" ->
                                ProxmoxConfig.read(
                                        new String(
                                                SourceFiles.text(Files.newInputStream(source)),
                                                StandardCharsets.UTF_8));
                        default -> ofDisk(name);
                    };
            for (ForeignVm.Disk each : vm.checked().disks) {
                files.require(each.file());
            }
            return new VmImport(home, files, vm);
        } catch (IOException | RuntimeException e) {
            files.close();
            throw e;
        }
    }

    private static ForeignVm ofXml(byte[] document) throws IOException {
        Xml root = Xml.parse(document);
        return switch (root.name()) {
            case "Envelope" -> OvfDescriptor.read(root);
            case "domain" -> LibvirtDomain.read(root);
            default ->
                    throw new IOException("it is neither an OVF descriptor nor a libvirt domain");
        };
    }

    private static ForeignVm ofDisk(String file) throws IOException {
        ForeignVm vm = new ForeignVm();
        vm.name = file.replaceFirst("(-flat)?\\.[^.]*$", "");
        vm.disks.add(new ForeignVm.Disk(file, ForeignVm.formatOf(file), "", false));
        vm.addCard("");
        return vm;
    }

    /** Returns the VM's name, made valid; null if nothing is left of it. */
    public @Nullable String name() {
        String name =
                "%.63s"
                        .formatted(
                                Objects.toString(vm.name, "")
                                        .replaceAll("[^\\w.-]+", "-")
                                        .replaceFirst("^[_.-]+", ""));
        return name.isEmpty() ? null : name;
    }

    /** Returns the number of its vCPUs. */
    public long cpus() {
        return vm.cpus;
    }

    /** Returns its RAM, in whole pages. */
    public long memoryBytes() {
        return vm.memoryBytes & -4096L;
    }

    /** Returns its SMBIOS UUID; null if the source has none. */
    public @Nullable UUID uuid() {
        return vm.uuid;
    }

    /** Returns what the new VM lacks, in clauses without a full stop. */
    public List<String> losses() {
        return vm.losses;
    }

    /**
     * Writes the files of the VM's folder, and returns a description with paths relative to it.
     *
     * @param firmware {@code seabios} or {@code ovmf}; null for the source's
     * @param networks replace the user-mode networks of the first cards
     */
    public VmSpecBuilder write(
            Path folder,
            @Nullable String firmware,
            List<NetConfig> networks,
            Consumer<String> progress)
            throws IOException, InterruptedException {
        Files.createDirectory(folder.resolve(DISKS));
        for (ForeignVm.Disk disk : vm.disks) {
            progress.accept("queztl: converting %s ...".formatted(ForeignVm.shown(disk.file())));
            String location = "%s/disk%d.qcow2".formatted(DISKS, disks.size());
            convert(disk, folder.resolve(location));
            disks.add(
                    new DiskConfig(
                            location,
                            ImageFormat.QCOW2,
                            disk.readOnly(),
                            disk.serial(),
                            false,
                            false,
                            false));
        }
        boolean uefi =
                firmware != null
                        ? firmware.equals("ovmf")
                        : vm.uefi != null
                                ? vm.uefi
                                : needsUefi(folder.resolve(disks.getFirst().location()));
        if (uefi && !keepsVariables(folder, progress)) {
            vm.lose(
                    findsLoader(folder, progress)
                            ? "the UEFI boot entries; the firmware starts the loader that the first disk has"
                            : "the UEFI boot entries; if the UEFI shell appears, start the system's loader there, and reinstall the loader");
        }
        CloudInit none = new CloudInit(new FirstBoot(List.of(), null), null, List.of(), null);
        VmSpecBuilder spec =
                VmSpec.builder(new Guest.Firmware(uefi ? "ovmf" : "seabios", null, false, none))
                        .devices(disks)
                        .restarts(true);
        for (int i = 0; i < Math.max(vm.cards.size(), networks.size()); i++) {
            NetConfig card =
                    i < networks.size()
                            ? networks.get(i)
                            : new NetConfig(
                                    new NetConfig.UserLink(UserNetworkOptions.DEFAULT),
                                    null,
                                    0,
                                    null);
            boolean known = card.mac() == null && i < vm.cards.size() && !vm.cards.get(i).isEmpty();
            spec.device(known ? card.of(MacAddress.parse(vm.cards.get(i))) : card);
        }
        if (!vm.cards.isEmpty()) {
            vm.lose(
                    "the places of the network cards: a guest that configures them by name needs their new names");
        }
        return spec.device(DisplayConfig.of(DisplayConfig.Viewer.NONE)).agent();
    }

    private void convert(ForeignVm.Disk disk, Path target)
            throws IOException, InterruptedException {
        Path scratch = target.resolveSibling(".source");
        try {
            Path source = files.file(disk.file(), scratch);
            if (ForeignFormat.ofName("." + disk.format()) instanceof ForeignFormat foreign) {
                QemuImg.convert(home, source, foreign, target);
                Images.open(target, ImageFormat.QCOW2, ImageOptions.READ_ONLY).close();
                Images.record(target, ImageFormat.QCOW2);
            } else if (disk.format().matches("raw|qcow2")) {
                try (DiskImage from =
                        Images.open(
                                source, ImageFormat.of(disk.format()), ImageOptions.READ_ONLY)) {
                    copy(from, target);
                }
            } else {
                throw new IOException(
                        "the format '%s' is not supported; convert it with 'qemu-img convert'"
                                .formatted(ForeignVm.shown(disk.format())));
            }
        } catch (IOException e) {
            throw new IOException(
                    "cannot convert '%s': %s"
                            .formatted(ForeignVm.shown(disk.file()), Reasons.of(e)),
                    e);
        } finally {
            Files.deleteIfExists(scratch);
        }
    }

    /** Writes a disk as a new qcow2 file that needs no other. */
    static void copy(DiskImage source, Path target) throws IOException {
        Images.createQcow2(target, source.size(), CLUSTER, 3);
        Images.record(target, ImageFormat.QCOW2);
        try (DiskImage copy = Images.open(target, ImageFormat.QCOW2, ImageOptions.WRITABLE)) {
            DiskCopy.copy(source, copy, _ -> {});
            copy.flush();
        }
    }

    /**
     * A disk that GRUB also boots by BIOS does not depend on UEFI's boot entries, which are lost.
     */
    private static boolean needsUefi(Path qcow2) throws IOException {
        return hasEfiPartition(qcow2)
                && !(hasPartition(qcow2, BIOS_PARTITION) && hasBootCode(qcow2));
    }

    private static boolean hasBootCode(Path qcow2) throws IOException {
        try (DiskImage disk = Images.open(qcow2, ImageFormat.QCOW2, ImageOptions.READ_ONLY)) {
            byte[] first = new byte[Long.BYTES];
            disk.read(0, MemorySegment.ofArray(first));
            return !Arrays.equals(first, new byte[first.length]);
        }
    }

    /** Whether a disk has an EFI system partition. */
    static boolean hasEfiPartition(Path qcow2) throws IOException {
        return hasPartition(qcow2, EFI_PARTITION);
    }

    private static boolean hasPartition(Path qcow2, String types) throws IOException {
        try (DiskImage disk = Images.open(qcow2, ImageFormat.QCOW2, ImageOptions.READ_ONLY)) {
            return PartitionTable.read(DiskSlice.of(disk)).partitions().stream()
                    .anyMatch(each -> each.type().matches(types));
        } catch (DiskFormatException e) {
            return false;
        }
    }

    /** Takes the source's variables, if they are at hand and fit this host's OVMF. */
    private boolean keepsVariables(Path folder, Consumer<String> progress) throws IOException {
        if (!(vm.variables instanceof ForeignVm.Disk flash
                && flash.format().matches("raw|qcow2")
                && files.has(flash.file()))) {
            return false;
        }
        byte[] template = emptyVariables(progress);
        byte[] content = new byte[template.length];
        Path scratch = folder.resolve(".source");
        try (DiskImage image =
                Images.open(
                        files.file(flash.file(), scratch),
                        ImageFormat.of(flash.format()),
                        ImageOptions.READ_ONLY)) {
            if (image.size() >= content.length) {
                image.read(0, MemorySegment.ofArray(content));
            }
        } finally {
            Files.deleteIfExists(scratch);
        }
        return Arrays.equals(content, 0, VARIABLES_HEADER, template, 0, VARIABLES_HEADER)
                && DurableFiles.create(folder.resolve(StoredIdentity.VARIABLES), content);
    }

    /** Whether the firmware will start the first disk's loader, by a new boot entry if need be. */
    private boolean findsLoader(Path folder, Consumer<String> progress) throws IOException {
        String loader = null;
        Path first = folder.resolve(disks.getFirst().location());
        try (DiskImage disk = Images.open(first, ImageFormat.QCOW2, ImageOptions.READ_ONLY)) {
            DiskSlice all = DiskSlice.of(disk);
            for (Partition each : PartitionTable.read(all).partitions()) {
                if (each.type().matches(EFI_PARTITION)) {
                    loader = BootEntry.findLoader(all.slice(each.start(), each.bytes()));
                    break; // A hostile disk could have many, each with huge folders.
                }
            }
        } catch (DiskFormatException e) {
            progress.accept(
                    "queztl: warning: cannot read the first disk's EFI partition: %s; check that the disk is complete."
                            .formatted(Reasons.of(e)));
            return false;
        }
        if (loader == null || loader.equals(BootEntry.DEFAULT_LOADER)) {
            return loader != null;
        }
        byte[] variables = emptyVariables(progress);
        BootEntry.add(loader, variables);
        return DurableFiles.create(folder.resolve(StoredIdentity.VARIABLES), variables);
    }

    private byte[] emptyVariables(Consumer<String> progress) throws IOException {
        StockFirmware ovmf = StockFirmware.ovmf(CacheFolder.of(home), progress);
        return Files.readAllBytes(Objects.requireNonNull(ovmf.variables()));
    }

    @Override
    public void close() throws IOException {
        files.close();
    }
}
