package io.queztl.runner.boot;

import io.queztl.api.spec.CgroupLimits;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.guests.identity.StoredIdentity;
import io.queztl.guests.kernel.KernelCommandLine;
import io.queztl.guests.kernel.OwnKernel;
import io.queztl.guests.oci.DiskKernel;
import io.queztl.guests.stock.CloudSeed;
import io.queztl.guests.stock.StockFirmware;
import io.queztl.guests.stock.StockGuest;
import io.queztl.guests.stock.StockInitramfs;
import io.queztl.guests.stock.StockModules;
import io.queztl.images.archive.ElTorito;
import io.queztl.linux.DurableFiles;
import io.queztl.machine.cpu.Accelerator;
import io.queztl.runner.console.StdioMode;
import io.queztl.vmm.builder.MachineBuilder;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.FirmwareConfig;
import io.queztl.vmm.config.GpuConfig;
import io.queztl.vmm.config.VmConfig;
import io.queztl.vmm.snapshot.SavedMachine;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Turns a spec into a machine configuration: fetches, unpacks and writes what the guest boots.
 * {@link #close} deletes the files that are for this run only, and may be called as soon as the VM
 * is built.
 */
public final class BootFiles implements AutoCloseable {
    /** A placeholder for the kernel, so that all else is checked before anything is fetched. */
    private static final Path LATER = Path.of("kernel");

    /** What Queztl's own kernel supports without the fragment {@code numa}. */
    private static final int CPUS_WITHOUT_NUMA = 64;

    private final Home home;
    private final VmSpec spec;
    private final StdioMode stdio;
    private final Consumer<String> progress;
    private final Accelerator accelerator;
    private final CacheFolder cache;
    private final TempFiles files;
    private GuestDevices devices;
    private byte @Nullable [] settings;
    private @Nullable DistroGuest distro;

    /**
     * Decides the devices; nothing is fetched or written yet.
     *
     * @param vmFolder the folder for the VM's root disk; null if the disk is deleted with the VM
     * @param progress receives a line for each slow step
     * @param accelerator is asked whether it supports the requested machine
     */
    public BootFiles(
            Home home,
            VmSpec spec,
            StdioMode stdio,
            @Nullable Path vmFolder,
            Consumer<String> progress,
            Accelerator accelerator) {
        this.home = home;
        this.spec = spec;
        this.stdio = stdio;
        this.progress = progress;
        this.accelerator = accelerator;
        cache = CacheFolder.of(home);
        files = new TempFiles(cache, vmFolder);
        if (!spec.devices(GpuConfig.class).isEmpty()
                && !(spec.guest() instanceof Guest.Image
                        || spec.guest() instanceof Guest.Debian
                        || spec.guest() instanceof Guest.Saved)) {
            throw CommandException.usage(
                    "a GPU needs Debian or an image as the guest, which get its driver.");
        }
        if (spec.slots() != null && !(spec.guest() instanceof Guest.Saved)) {
            throw CommandException.usage("only a saved VM has 'slots'; leave them out.");
        }
        devices = GuestDevices.of(home, spec, stdio.piped());
    }

    /**
     * Prepares the files of a boot, and returns the machine. That of a snapshot needs only its
     * firmware, and still has the disks of the VM that was saved.
     */
    public VmConfig config() throws IOException {
        VmConfig bare = configWithoutFiles();
        warnOfDarkScreen();
        warnOfFlatKernel();
        warnOfUnbootableDiscs();
        return switch (spec.guest()) {
            case Guest.Stock stock -> {
                devices = devices.withDrivers(home, stock.linux(), progress);
                yield linux(null, null, stock.exec(), stock.linux());
            }
            case Guest.Kernel given ->
                    linux(given.kernel(), given.initrd(), given.exec(), given.linux());
            case Guest.Image image -> image(image, false, true);
            case Guest.Debian debian -> debian(debian);
            case Guest.Distro guest -> distro(guest);
            case Guest.Disk disk -> disk(disk);
            case Guest.Firmware firmware -> firmware(firmware, CloudSeed.of(firmware.cloudInit()));
            case Guest.Saved saved ->
                    saved.origin() instanceof Guest.Firmware firmware
                            ? firmware(firmware, null)
                            : bare;
        };
    }

    private void warnOfDarkScreen() {
        if (devices.hasScreen()
                && GuestKernel.linux(spec.guest()) instanceof Guest.Linux linux
                && GuestKernel.custom(home, linux) instanceof OwnKernel own
                && !own.has("CONFIG_DRM_VIRTIO_GPU")) {
            stdio.io()
                    .err()
                    .println(
                            "queztl: warning: the screen stays black: kernel '%s' was built without the fragment 'graphics'; add --kernel stock."
                                    .formatted(own.name()));
        }
    }

    private void warnOfUnbootableDiscs() {
        if (spec.guest() instanceof Guest.Firmware) {
            List<DiskConfig> disks = spec.devices(DiskConfig.class);
            if (!disks.isEmpty()
                    && disks.stream()
                            .allMatch(
                                    disk -> disk.isDisc() && ElTorito.isMissing(disk.location()))) {
                stdio.io()
                        .err()
                        .println(
                                "queztl: warning: %s has no boot record, so the firmware may find nothing to boot; check that it is a complete installer image."
                                        .formatted(disks.getFirst().location()));
            }
        }
    }

    private void warnOfFlatKernel() {
        if ((spec.nodes() != null || spec.mostCpus() > CPUS_WITHOUT_NUMA)
                && GuestKernel.linux(spec.guest()) instanceof Guest.Linux linux
                && GuestKernel.custom(home, linux) instanceof OwnKernel own
                && !own.has("CONFIG_NUMA")) {
            stdio.io()
                    .err()
                    .println(
                            "queztl: warning: the guest sees one node and at most %d vCPUs: kernel '%s' was built without the fragment 'numa'; add --kernel stock."
                                    .formatted(CPUS_WITHOUT_NUMA, own.name()));
        }
    }

    /** Returns the machine of a guest that already has its kernel in memory. */
    public VmConfig configWithoutFiles() {
        VmConfig config = machine(VmConfig.of(LATER));
        MachineBuilder.check(config, accelerator);
        return config;
    }

    /**
     * Prepares an image's guest that boots up to its {@link DeferredEntrypoint}.
     *
     * @param mounts whether it mounts its shares before that
     */
    public VmConfig configUpToEntrypoint(boolean mounts) throws IOException {
        configWithoutFiles();
        return image((Guest.Image) spec.guest(), true, mounts);
    }

    /** Returns the machine of an image's bare guest, without reading the image. */
    public VmConfig configWithoutImage() throws IOException {
        configWithoutFiles();
        return imageGuest().prepareBare(stockKernel(((Guest.Image) spec.guest()).linux()));
    }

    /** Prepares the disk of an image's guest that was saved at its entrypoint. */
    public VmConfig configAtEntrypoint(SavedMachine saved) throws IOException {
        return complete(imageGuest().restored(configWithoutFiles(), saved), null);
    }

    /** Checks the machine, and then downloads its distribution's image if that is due. */
    public void fetchDistro() {
        configWithoutFiles();
        distroGuest().image();
    }

    /** Prepares the disks of a distribution's guest that was cached. */
    public VmConfig configOfCachedDistro(SavedMachine saved) throws IOException {
        DistroGuest guest = distroGuest();
        settings = guest.settings(devices, stdio.terminal(spec), true);
        return guest.withDisks(configWithoutFiles(), files.rootDisk(guest.image(), saved));
    }

    /** The settings to send to a pre-booted guest that has devices; null for other guests. */
    public byte @Nullable [] settings() {
        return settings;
    }

    /** Returns a folder for other files that are needed only until the VM is built. */
    public Path folder() throws IOException {
        return files.folder();
    }

    @Override
    public void close() {
        files.close();
    }

    /** Applies the settings that do not depend on what is booted. */
    private VmConfig machine(VmConfig config) {
        return config.withCpus(spec.mostCpus())
                .withMemory(spec.mostMemory())
                .withSpareMemory(
                        spec.maximum().elastic() == null && !spec.maximum().hasSlots()
                                ? 0
                                : Math.max(
                                        spec.mostMemory()
                                                - spec.memoryBytes()
                                                - CgroupLimits.bytesForCpus(spec),
                                        0))
                .withPluggedCpus(spec.maximum().hasSlots() ? spec.cpus() : 0)
                .withNodes(spec.nodes() == null ? 1 : spec.nodes().count())
                .withTimeScale(spec.timeScale() == null ? 1 : spec.timeScale())
                .withCpuModel(spec.cpuModel())
                .withDebugExit(spec.inspection().debugExit())
                .withDebugConsole(spec.inspection().debugConsole())
                .withDevices(devices.all());
    }

    /** Adds to a kernel command line what the guest must know of its vCPUs. */
    private String withCpuOptions(String line) {
        if (spec.nodes() != null) {
            // The checks of the TSC between packages take the latency of a remote page for a skew.
            return line + " tsc=reliable";
        }
        if (spec.maximum().hasSlots()) {
            return "memhp_default_state=online " + line;
        }
        return spec.mostCpus() == spec.bootCpus() ? line : line + " maxcpus=" + spec.cpus();
    }

    /** Adds the disks that exist for this run only. */
    private VmConfig complete(VmConfig config, @Nullable CloudSeed seed) {
        return config.withDevices(EphemeralDisks.complete(config.devices(), seed, files));
    }

    private VmConfig linux(
            @Nullable Path kernel, @Nullable Path initrd, @Nullable String exec, Guest.Linux linux)
            throws IOException {
        VmConfig config =
                machine(VmConfig.of(kernel == null ? LATER : kernel))
                        .withInitrd(initrd)
                        .withCommandLine(withCpuOptions(commandLine(kernel, linux)))
                        .withUnpackInitrd(linux.unpackInitrd());
        boolean stockInitrd = initrd == null && (kernel == null || exec != null);
        if (kernel == null || stockInitrd) {
            StockGuest guest = GuestKernel.obtain(home, linux, devices.flavour(), progress);
            if (kernel == null) {
                config = config.withKernel(guest.bootFile());
            }
            if (stockInitrd) {
                config = config.withInitrd(stockInitramfs(guest, exec, linux.verbose()));
            }
        }
        return complete(config, null);
    }

    private String commandLine(@Nullable Path kernel, Guest.Linux linux) {
        if (kernel != null) {
            return KernelCommandLine.of(kernel, append(linux), linux.verbose());
        }
        // One cached guest serves all VMs that have devices.
        return spec.devices().isEmpty()
                ? KernelCommandLine.of(null, linux.append(), linux.verbose())
                : KernelCommandLine.ofSharing(linux.append(), linux.verbose());
    }

    private Path stockInitramfs(StockGuest guest, @Nullable String exec, boolean verbose)
            throws IOException {
        boolean waits = devices.prebooted();
        boolean bare = waits && Preboot.isBare(spec);
        PrintStream err = stdio.io().err();
        if (bare) {
            settings = StockInitramfs.runSettings(devices.settings(), exec, stdio.terminal(spec));
        }
        Path file = files.folder().resolve("initrd");
        StockInitramfs.write(
                file,
                guest.busybox(),
                waits ? null : exec,
                StockModules.files(
                        guest.modules(),
                        GuestDevices.withHotplugDrivers(
                                bare
                                        ? devices.bareModules(guest, err)
                                        : devices.modules(guest, err),
                                spec,
                                guest)),
                bare ? StockInitramfs.BARE : devices.settings(),
                waits ? null : stdio.terminal(spec),
                verbose);
        return file;
    }

    /**
     * Returns the additions to the command line of a user's kernel. The stock guest does not need
     * them: its init opens the VirtIO console itself, and the kernel's messages would be printed
     * twice.
     */
    private @Nullable String append(Guest.Linux linux) {
        String users = linux.append();
        return !devices.terminal() ? users : "console=hvc0" + (users == null ? "" : " " + users);
    }

    /** Returns the machine for Debian's kernel, still without its files. */
    private VmConfig stockKernel(Guest.Linux linux) {
        String line =
                spec.guest() instanceof Guest.Image
                        ? KernelCommandLine.ofImage(
                                linux.append(), linux.verbose(), accelerator.hardware() == null)
                        : KernelCommandLine.ofSharing(linux.append(), linux.verbose());
        return machine(VmConfig.of(LATER))
                .withCommandLine(withCpuOptions(line))
                .withUnpackInitrd(linux.unpackInitrd());
    }

    private VmConfig image(Guest.Image image, boolean deferred, boolean mounts) throws IOException {
        devices = devices.withDrivers(home, image.linux(), progress);
        ImageGuest guest = imageGuest();
        VmConfig config = guest.prepare(stockKernel(image.linux()), deferred, mounts);
        settings = guest.settings();
        return complete(config, null);
    }

    private ImageGuest imageGuest() {
        return new ImageGuest(home, spec, devices, stdio, files, progress);
    }

    private VmConfig debian(Guest.Debian debian) throws IOException {
        DebianGuest guest = new DebianGuest(home, debian, devices, stdio.terminal(spec));
        settings = guest.settings();
        return complete(guest.prepare(stockKernel(debian.linux()), files, progress), null);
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
                        line -> stdio.io().err().println("queztl: " + line + "."));
        return complete(
                installedKernel(kernel, kernel.options(), disk.linux()),
                CloudSeed.of(disk.cloudInit()));
    }

    private VmConfig installedKernel(DiskKernel kernel, String options, Guest.Linux linux) {
        return machine(VmConfig.of(kernel.kernel()))
                .withInitrd(kernel.initrd())
                .withCommandLine(withCpuOptions(KernelCommandLine.ofDisk(options, append(linux))))
                .withUnpackInitrd(linux.unpackInitrd());
    }

    private DistroGuest distroGuest() {
        if (distro == null) {
            distro = new DistroGuest(home, (Guest.Distro) spec.guest(), files, progress);
        }
        return distro;
    }

    private VmConfig distro(Guest.Distro requested) throws IOException {
        DistroGuest guest = distroGuest();
        DiskConfig root = devices.root() instanceof DiskConfig shared ? shared : guest.rootDisk();
        DiskKernel kernel = DiskKernel.copy(root, files.folder(), progress);
        settings = guest.settings(devices, stdio.terminal(spec), false);
        String options = KernelCommandLine.ofDistro(kernel.options(), requested.linux().verbose());
        return complete(
                guest.withDisks(installedKernel(kernel, options, requested.linux()), root), null);
    }

    private VmConfig firmware(Guest.Firmware requested, @Nullable CloudSeed seed)
            throws IOException {
        StockFirmware found =
                switch (requested.firmware()) {
                    case "seabios" -> StockFirmware.seabios(cache, progress);
                    case "ovmf" -> StockFirmware.ovmf(cache, progress);
                    // With the user's own ROM, the variables file must already exist.
                    default ->
                            new StockFirmware(Path.of(requested.firmware()), requested.variables());
                };
        Path keep = requested.variables() instanceof Path named ? named : ownVariables(found);
        FirmwareConfig parts =
                new FirmwareConfig(
                        found.rom(),
                        found.variables(),
                        keep,
                        requested.debug(),
                        vgaBios(requested));
        return complete(machine(VmConfig.of(parts)), seed);
    }

    /** An offline host with an export of 0.5.0 lacks it, and its VMs must still start. */
    private @Nullable Path vgaBios(Guest.Firmware requested) {
        if (!requested.firmware().equals("seabios") || !devices.hasScreen()) {
            return null;
        }
        try {
            return StockFirmware.vgaBios(cache, progress);
        } catch (CommandException e) {
            progress.accept(
                    "warning: the screen stays black until the guest has a driver for its GPU: "
                            + e.getMessage());
            return null;
        }
    }

    /** Creates the file now, since the target of a migration opens it only when it is confined. */
    private @Nullable Path ownVariables(StockFirmware firmware) throws IOException {
        if (!(files.vmFolder() instanceof Path folder
                && firmware.variables() instanceof Path template)) {
            return null;
        }
        Path file = folder.resolve(StoredIdentity.VARIABLES);
        if (!Files.exists(file)) {
            DurableFiles.create(file, Files.readAllBytes(template));
        }
        return file;
    }
}
