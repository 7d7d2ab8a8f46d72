package io.queztl.guests.foreign;

import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.Home;
import io.queztl.base.process.ShellText;
import io.queztl.base.process.ShutdownHook;
import io.queztl.guests.identity.DisksInUse;
import io.queztl.guests.identity.StoredIdentity;
import io.queztl.guests.stock.StockFirmware;
import io.queztl.images.disk.DiskImage;
import io.queztl.images.disk.ImageOptions;
import io.queztl.images.disk.Images;
import io.queztl.linux.DurableFiles;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmLock;
import io.queztl.vmm.config.AgentConfig;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.DisplayConfig;
import io.queztl.vmm.config.MachineIdentity;
import io.queztl.vmm.config.NetConfig;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/**
 * Writes a stopped whole system into a folder: its disks, its firmware, and a script that boots it
 * in QEMU.
 */
public final class VmExport {
    /** The name of the script. */
    public static final String SCRIPT = "qemu.sh";

    private final Home home;
    private final StoredVm vm;
    private final VmSpec spec;
    private final Path folder;
    private final Consumer<String> progress;
    private final MachineIdentity identity;
    private final List<String> options = new ArrayList<>();

    private VmExport(Home home, StoredVm vm, Path folder, Consumer<String> progress) {
        this.home = home;
        this.vm = vm;
        this.folder = folder;
        this.progress = progress;
        spec = VmSpecJson.read(vm.description(), home);
        identity = new StoredIdentity(home, vm).withAllSlots(spec);
    }

    /** Creates the folder, whole or not at all. */
    public static void write(Home home, StoredVm vm, Path target, Consumer<String> progress)
            throws IOException {
        if (Files.exists(target, LinkOption.NOFOLLOW_LINKS)) {
            throw new IOException(target + " exists; name a new folder");
        }
        if (vm.running()) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "cannot export VM '%s' while it runs; stop it first.".formatted(vm.title()));
        }
        Path part =
                Files.createTempDirectory(target.toAbsolutePath().resolveSibling(""), ".queztl-");
        try (ShutdownHook _ =
                        ShutdownHook.add("queztl-part-end", () -> FileTrees.deleteQuietly(part));
                VmLock _ = VmLock.take(vm)) {
            new VmExport(home, vm, part, progress).write();
            DurableFiles.publish(part, target);
        } finally {
            FileTrees.deleteQuietly(part);
        }
    }

    private void write() throws IOException {
        if (!spec.guest().isWholeSystem()) {
            throw new IOException(
                    "its disks have no kernel; only VMs of --firmware, --boot disk, --distro and 'debian' can be exported");
        }
        options.add(
                "-machine q35,accel=kvm:tcg -cpu max -smp %d -m %dM"
                        .formatted(spec.cpus(), spec.memoryBytes() >> 20));
        if (identity.uuid() != null) {
            options.add("-uuid " + identity.uuid());
        }
        addDisks();
        addFirmware();
        for (int i = 0; i < identity.macs().size(); i++) {
            options.add(
                    "-netdev user,id=net%d -device virtio-net-pci,netdev=net%1$d,mac=%s%s"
                            .formatted(i, identity.macs().get(i), place(NetConfig.class, i)));
        }
        if (!spec.devices().stream().allMatch(VmExport::isExported)) {
            progress.accept(
                    "queztl: warning: the script has only the VM's disks and network cards, without published ports, and each card on a user-mode network.");
        }
        String script =
                "#!/bin/sh\n# Boots this VM in QEMU, which also gets the arguments of this script.\ncd \"$(dirname \"$0\")\" || exit\nexec qemu-system-x86_64 \\\n    %s \\\n    \"$@\"\n"
                        .formatted(String.join(" \\\n    ", options));
        Files.setPosixFilePermissions(
                Files.writeString(folder.resolve(SCRIPT), script),
                PosixFilePermissions.fromString("rwxr-xr-x"));
    }

    private static boolean isExported(DeviceConfig device) {
        return device instanceof DiskConfig
                || device instanceof DisplayConfig
                || device instanceof AgentConfig
                || device instanceof NetConfig card
                        && card.link() instanceof NetConfig.UserLink user
                        && user.networks().isEmpty()
                        && user.options().forwards().isEmpty();
    }

    private String place(Class<? extends DeviceConfig> kind, int index) {
        int slot = identity.slot(kind, index);
        return slot == 0 ? "" : ",addr=0x%x".formatted(slot);
    }

    private void addDisks() throws IOException {
        List<DiskConfig> disks = DisksInUse.of(home, vm, spec);
        for (int i = 0; i < disks.size(); i++) {
            DiskConfig disk = disks.get(i);
            progress.accept("queztl: copying disk %d ...".formatted(i));
            try (DiskImage source =
                    Images.open(
                            disk.location(),
                            disk.format(),
                            new ImageOptions(true, disk.overlay()))) {
                VmImport.copy(source, folder.resolve("disk%d.qcow2".formatted(i)));
            }
            options.add(
                    "-drive if=none,id=disk%d,format=qcow2,file=disk%1$d.qcow2%s"
                            .formatted(
                                    i,
                                    disk.readOnly()
                                            ? ",readonly=on"
                                            : disk.snapshot() ? ",snapshot=on" : ""));
            // QEMU gives a device without a slot the first free one, which is that of a root disk.
            String place = place(DiskConfig.class, i);
            String serial =
                    disk.serial().isEmpty()
                            ? ""
                            : ShellText.quoted(",serial=" + disk.serial().replace(",", ",,"));
            options.add(
                    disk.isDisc()
                            ? "-device virtio-scsi-pci,id=scsi%d%s -device scsi-cd,bus=scsi%1$d.0,drive=disk%1$d,bootindex=%1$d"
                                    .formatted(i, place)
                            : "-device virtio-blk-pci,drive=disk%d,bootindex=%1$d%s%s"
                                    .formatted(i, place, serial));
        }
    }

    /** A guest whose kernel Queztl has loaded gets the firmware that its first disk is made for. */
    private void addFirmware() throws IOException {
        Guest.Firmware given = spec.guest() instanceof Guest.Firmware firmware ? firmware : null;
        Path first = folder.resolve("disk0.qcow2");
        String name =
                given != null
                        ? given.firmware()
                        : Files.exists(first) && VmImport.hasEfiPartition(first)
                                ? "ovmf"
                                : "seabios";
        if (name.equals("seabios")) {
            return;
        }
        Path base = vm.metadata().folder();
        StockFirmware stock =
                name.equals("ovmf")
                        ? StockFirmware.ovmf(CacheFolder.of(home), progress)
                        : new StockFirmware(base.resolve(name), null);
        Path own =
                given != null && given.variables() instanceof Path named
                        ? base.resolve(named)
                        : vm.folder().resolve(StoredIdentity.VARIABLES);
        Path variables = Files.exists(own) ? own : stock.variables();
        Files.copy(stock.rom(), folder.resolve("firmware.fd"));
        if (variables == null) {
            options.add("-bios firmware.fd");
            return;
        }
        Files.write(folder.resolve(StoredIdentity.VARIABLES), Files.readAllBytes(variables));
        options.add("-drive if=pflash,format=raw,readonly=on,file=firmware.fd");
        options.add("-drive if=pflash,format=raw,file=" + StoredIdentity.VARIABLES);
    }
}
