package io.queztl.runner.boot;

import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.guests.kernel.KernelCommandLine;
import io.queztl.guests.oci.DiskKernel;
import io.queztl.guests.stock.CloudSeed;
import io.queztl.guests.stock.StockFirmware;
import io.queztl.guests.stock.StockGuest;
import io.queztl.guests.stock.StockInitramfs;
import io.queztl.guests.stock.StockModules;
import io.queztl.machine.cpu.Accelerator;
import io.queztl.runner.agent.GuestProgram;
import io.queztl.runner.console.StdioMode;
import io.queztl.vmm.builder.MachineBuilder;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.FirmwareConfig;
import io.queztl.vmm.config.VmConfig;
import io.queztl.vmm.snapshot.SavedMachine;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * From what is wanted of a VM to what it is built of: fetches, unpacks and writes what the guest
 * boots. The files that are for this run alone are deleted by {@link #close}, which may come as
 * soon as the VM is built.
 */
public final class BootFiles implements AutoCloseable {
    /** Stands for a kernel that is found later: all else is checked before anything is fetched. */
    private static final Path LATER = Path.of("kernel");

    private final VmSpec spec;
    private final StdioMode attachment;
    private GuestDevices devices;
    private final Consumer<String> progress;
    private final CacheFolder cache = CacheFolder.of(Home.current());
    private final TempFiles files;
    private byte @Nullable [] particulars;

    /**
     * @param home where the VM has what it keeps, or null
     * @param progress told what takes long, a line each
     */
    public BootFiles(
            VmSpec spec, StdioMode attachment, @Nullable Path home, Consumer<String> progress) {
        files = new TempFiles(cache, home);
        this.spec = spec;
        this.attachment = attachment;
        this.progress = progress;
        devices = GuestDevices.of(spec, attachment.piped());
    }

    /**
     * Does it.
     *
     * @param accelerator what runs the VM, which may not have all that is wanted
     */
    public VmConfig config(Accelerator accelerator) throws IOException {
        MachineBuilder.check(machine(VmConfig.of(LATER)), accelerator);
        return switch (spec.guest()) {
            case Guest.Stock stock -> {
                devices = GuestKernel.withDrivers(devices, stock.linux(), cache, progress);
                yield linux(null, null, stock.exec(), stock.linux());
            }
            case Guest.Kernel files ->
                    linux(files.kernel(), files.initrd(), files.exec(), files.linux());
            case Guest.Image image -> image(image);
            case Guest.Debian debian -> debian(debian);
            case Guest.Disk disk -> disk(disk);
            case Guest.Firmware firmware -> firmware(firmware, CloudSeed.of(firmware.cloudInit()));
            case Guest.Saved saved -> saved(saved);
        };
    }

    /** The same for a {@code PrebootedGuest} that has booted: it needs no files. */
    public VmConfig booted(Accelerator accelerator) {
        VmConfig config = machine(VmConfig.of(LATER));
        MachineBuilder.check(config, accelerator);
        return config;
    }

    /** What it has booted is in its memory; its disks are those of the snapshot, with overlays. */
    private VmConfig saved(Guest.Saved saved) throws IOException {
        VmConfig config =
                saved.origin() instanceof Guest.Firmware firmware
                        ? firmware(firmware, null)
                        : machine(VmConfig.of(LATER));
        SavedMachine machine = SavedMachine.in(saved.snapshot());
        return config.withDevices(machine.devices(config.devices(), files.folder()));
    }

    @Override
    public void close() {
        files.close();
    }

    /** What is the same whatever is booted. */
    private VmConfig machine(VmConfig config) {
        return config.withCpus(spec.mostCpus())
                .withMemory(spec.mostMemory())
                .withCpuModel(spec.cpuModel())
                .withDebugExit(spec.inspection().debugExit())
                .withDebugConsole(spec.inspection().debugConsole())
                .withDevices(devices.all());
    }

    /** A kernel's command line, with how many of the CPUs it is to start. */
    private String starting(String line) {
        return spec.mostCpus() == spec.cpus() ? line : line + " maxcpus=" + spec.cpus();
    }

    /** With disks for this run. */
    private VmConfig complete(VmConfig config, @Nullable CloudSeed seed) {
        return config.withDevices(EphemeralDisks.complete(config.devices(), seed, files));
    }

    private VmConfig linux(
            @Nullable Path kernel, @Nullable Path initrd, @Nullable String exec, Guest.Linux linux)
            throws IOException {
        VmConfig config =
                machine(VmConfig.of(kernel == null ? LATER : kernel))
                        .withInitrd(initrd)
                        .withCommandLine(
                                starting(
                                        KernelCommandLine.of(
                                                kernel,
                                                kernel == null ? linux.append() : append(linux),
                                                linux.verbose())))
                        .withUnpackInitrd(linux.unpackInitrd());
        boolean stockInitrd = initrd == null && (kernel == null || exec != null);
        if (kernel == null || stockInitrd) {
            StockGuest guest = GuestKernel.obtain(linux, devices.flavour(), cache, progress);
            if (kernel == null) {
                config = config.withKernel(guest.kernel());
            }
            if (stockInitrd) {
                Path file = files.folder().resolve("initrd");
                StockInitramfs.write(
                        file,
                        guest.busybox(),
                        devices.waits() ? null : exec,
                        StockModules.files(guest.modules(), devices.modules()),
                        devices.settings(),
                        devices.waits() ? null : attachment.terminal(spec),
                        linux.verbose());
                config = config.withInitrd(file);
            }
        }
        return complete(config, null);
    }

    /**
     * What is added to the command line of a kernel that is not ours. The stock guest's init takes
     * the VirtIO terminal by itself, and would print what the kernel has said a second time.
     */
    private @Nullable String append(Guest.Linux linux) {
        String users = linux.append();
        return !devices.terminal() ? users : "console=hvc0" + (users == null ? "" : " " + users);
    }

    /** Debian's kernel, still without its files. */
    private VmConfig stockKernel(Guest.Linux linux) {
        return machine(VmConfig.of(LATER))
                .withCommandLine(
                        starting(KernelCommandLine.of(null, linux.append(), linux.verbose())))
                .withUnpackInitrd(linux.unpackInitrd());
    }

    private VmConfig image(Guest.Image image) throws IOException {
        devices = GuestKernel.withDrivers(devices, image.linux(), cache, progress);
        ImageGuest guest = imageGuest(image);
        VmConfig config = guest.prepare(stockKernel(image.linux()), cache, files, progress);
        particulars = guest.particulars();
        return complete(config, null);
    }

    /** The same for a guest of an image whose command is said later: its {@link #program}. */
    public VmConfig forPool(Guest.Image image, Accelerator accelerator) throws IOException {
        MachineBuilder.check(machine(VmConfig.of(LATER)), accelerator);
        devices = GuestKernel.withDrivers(devices, image.linux(), cache, progress);
        ImageGuest guest = imageGuest(image);
        VmConfig config = guest.prepare(stockKernel(image.linux()), cache, files, progress, true);
        particulars = guest.particulars();
        return complete(config, null);
    }

    /** The same for one that goes on from where an earlier one had come. */
    public VmConfig forPool(Guest.Image image, SavedMachine saved, Accelerator accelerator)
            throws IOException {
        VmConfig config = booted(accelerator);
        return complete(imageGuest(image).goOn(config, saved, cache, files, progress), null);
    }

    /** What the agent of such a guest is to run. */
    public GuestProgram program(Guest.Image image) throws IOException {
        return new DeferredEntrypoint(image, spec, attachment).program(cache, files);
    }

    private ImageGuest imageGuest(Guest.Image image) {
        return new ImageGuest(image, spec, devices, attachment.io().size());
    }

    /** What a guest that waits is to be told before it has a disk; null for all others. */
    public byte @Nullable [] particulars() {
        return particulars;
    }

    private VmConfig debian(Guest.Debian debian) throws IOException {
        DebianGuest guest = new DebianGuest(debian, devices, attachment.terminal(spec));
        particulars = guest.particulars();
        return complete(guest.prepare(stockKernel(debian.linux()), cache, files, progress), null);
    }

    private VmConfig disk(Guest.Disk disk) throws IOException {
        List<DiskConfig> disks = spec.devices(DiskConfig.class);
        if (disks.isEmpty()) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT, "--boot disk needs a disk; name it with --disk.");
        }
        DiskKernel kernel =
                DiskKernel.copy(
                        disks.getFirst(),
                        files.folder(),
                        line -> attachment.io().err().println("queztl: " + line + "."));
        VmConfig config =
                machine(VmConfig.of(kernel.kernel()))
                        .withInitrd(kernel.initrd())
                        .withCommandLine(
                                starting(
                                        KernelCommandLine.ofDisk(
                                                kernel.options(), append(disk.linux()))))
                        .withUnpackInitrd(disk.linux().unpackInitrd());
        return complete(config, CloudSeed.of(disk.cloudInit()));
    }

    private VmConfig firmware(Guest.Firmware wanted, @Nullable CloudSeed seed) {
        StockFirmware found =
                switch (wanted.firmware()) {
                    case "seabios" -> StockFirmware.seabios(cache, progress);
                    case "ovmf" -> StockFirmware.ovmf(cache, progress);
                    // With a ROM of the user's own the variables must be there already.
                    default -> new StockFirmware(Path.of(wanted.firmware()), wanted.variables());
                };
        FirmwareConfig parts =
                new FirmwareConfig(
                        found.rom(), found.variables(), wanted.variables(), wanted.debug());
        return complete(machine(VmConfig.of(parts)), seed);
    }
}
