package io.queztl.cli.run;

import io.queztl.api.VmDefinition;
import io.queztl.api.VmDefinitionJson;
import io.queztl.api.spec.AcceleratorChoice;
import io.queztl.api.spec.DebugOptions;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.HealthCheckSpec;
import io.queztl.api.spec.PlacementSpec;
import io.queztl.api.spec.Restart;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.process.HostIo;
import io.queztl.cli.common.CpuAmount;
import io.queztl.cli.common.OnReboot;
import io.queztl.cli.common.Version;
import io.queztl.guests.kernel.KernelCommandLine;
import io.queztl.guests.kernel.KernelStore;
import io.queztl.node.SpecResolver;
import io.queztl.runner.ExitStatus;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DisplayConfig;
import io.queztl.vmm.config.GpuConfig;
import io.queztl.vmm.config.Limits;
import io.queztl.vmm.config.MemorySize;
import io.queztl.vmm.config.VmConfig;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParseResult;
import picocli.CommandLine.Spec;

/** {@code queztl run}: turns options into a {@link VmDefinition}, and runs it. */
@Command(
        name = "run",
        customSynopsis = "queztl run [OPTIONS] [IMAGE [OPTIONS] [COMMAND...]]",
        description = {
            "Runs a virtual machine with its console on this terminal. Ctrl-A x"
                    + " stops it; Ctrl-A Ctrl-A sends a Ctrl-A.",
            "%nIMAGE is an OCI image: it becomes the VM's disk, and its command is"
                    + " run. 'debian' is a full Debian 12, built once on this host. Without"
                    + " IMAGE and --kernel, the stock guest (Debian's kernel and busybox,"
                    + " downloaded once with apt, without root) starts a shell, or runs the"
                    + " command of --exec.%n",
        },
        mixinStandardHelpOptions = true,
        versionProvider = Version.class,
        sortOptions = false,
        exitCodeListHeading = "%nExit statuses:%n",
        exitCodeList = {
            "0:the guest powered off",
            "N:with --exec or IMAGE, the status of the command",
            "2:invalid arguments",
            "3:the kernel or initrd cannot be booted",
            "4:the host lacks something (memory, a file, apt, network)",
            "5:the guest crashed",
            "6:the guest reset itself (reboot or kernel panic)",
            "7:the guest ended before its command reported a status",
            "8:with --check, translated code and the interpreter differ",
            "9:the IMAGE cannot be used (missing, damaged, no access)",
            "13:the guest's kernel panicked (with --pvpanic)",
            "125:an internal error in Queztl",
            "126:the command of an IMAGE cannot be executed",
            "127:the command was not found in the IMAGE",
            "129, 130, 143:ended by SIGHUP, SIGINT or SIGTERM",
        })
public final class RunCommand implements Callable<Integer> {
    /** The options that go with {@code --spec}, beside those for health checks. */
    private static final List<String> WITH_SPEC =
            List.of(
                    "--spec",
                    "--print-spec",
                    "--detach",
                    "--rm",
                    "--restart",
                    "--label",
                    "--no-healthcheck",
                    "--node",
                    "--node-label",
                    "--affinity",
                    "--anti-affinity",
                    "--ha",
                    "--local");

    /** Full systems and their package managers need more than the default. */
    private static final String DISTRO_MEMORY = "1G";

    private static final String TREE_KERNEL = "arch/x86/boot/bzImage";

    private final Home home;
    private final HostIo io;

    @Option(
            names = "--kernel",
            paramLabel = "FILE|NAME",
            description =
                    "a bzImage, ELF vmlinux or multiboot kernel, a built Linux tree, or a name from 'queztl"
                            + " kernel ls', such as 'stock' for Debian's (default: the one chosen"
                            + " with 'queztl kernel use')")
    private @Nullable Path kernel;

    @Option(
            names = "--kernel-modules",
            paramLabel = "FOLDER",
            description =
                    "the modules of the --kernel FILE, such as /lib/modules/RELEASE; the stock guest or IMAGE loads its drivers from there")
    private @Nullable Path kernelModules;

    @Option(
            names = "--host-root",
            description =
                    "run the command of --exec with the host's files, read-only, in the current folder")
    private boolean hostRoot;

    @Option(
            names = "--initrd",
            paramLabel = "FILE",
            description = "initial RAM disk; default: the stock guest's, or none with --kernel")
    private @Nullable Path initrd;

    @Option(
            names = "--append",
            paramLabel = "TEXT",
            description =
                    "added to the kernel command line, which starts with '"
                            + KernelCommandLine.DEFAULTS
                            + "' for Linux")
    private @Nullable String append;

    @Option(
            names = {"-c", "--cpus"},
            paramLabel = "N",
            converter = CpuAmount.Converter.class,
            description =
                    "number of vCPUs (default: ${DEFAULT-VALUE}); 0.5 is one vCPU limited"
                            + " to half a core")
    private CpuAmount cpus = new CpuAmount(1, 0);

    @Option(
            names = "--limit",
            paramLabel = Limits.SYNTAX,
            description =
                    "limit the VM's CPU time, disk bytes and requests per second, and"
                            + " network bytes per second; 'queztl update' changes the limits")
    private @Nullable String limit;

    @Option(
            names = "--cpu-shares",
            paramLabel = "N",
            description =
                    "the VM's weight when the host's CPUs are contended, as in Docker:"
                            + " other programs have 1024")
    private long shares;

    @Option(
            names = {"-m", "--memory"},
            paramLabel = "SIZE",
            description =
                    "RAM, such as 512M or 4G; a bare number is MiB (default: 512M, with --distro 1G)")
    private String memory = MemorySize.format(VmConfig.DEFAULT_MEMORY);

    @Option(
            names = "--max-cpus",
            paramLabel = "N",
            description = "the most vCPUs that 'queztl update --cpus' can give the running guest")
    private int maxCpus;

    @Option(
            names = "--max-memory",
            paramLabel = "SIZE",
            description = "the most RAM that 'queztl update --memory' can give the running guest")
    private @Nullable String maxMemory;

    @Option(
            names = "--cpu",
            paramLabel = "MODEL",
            description =
                    "CPU model (default: ${DEFAULT-VALUE}; 'host' needs KVM; x86-64-v1 to -v3 and 'cluster' move between hosts); append ',-FEATURE' to hide a feature, or ',+svm' to run KVM in the guest")
    private String cpuModel = VmConfig.DEFAULT_CPU_MODEL;

    @Option(
            names = "--accel",
            paramLabel = "auto|kvm|software",
            description =
                    "what runs the vCPUs (default: ${DEFAULT-VALUE}, which is KVM where it works, else the software CPU; QUEZTL_ACCEL overrides that)")
    private String accelerator = AcceleratorChoice.DEFAULT.name().toLowerCase(Locale.ROOT);

    @Option(
            names = "--exec",
            paramLabel = "COMMAND",
            description = "run this command in the guest's shell, and exit with its status")
    private @Nullable String exec;

    @Option(
            names = "--on-reboot",
            paramLabel = "restart|end",
            description =
                    "when the guest reboots: restart it, or exit with status 6 (default: 'restart' for a whole system with -d, else 'end')")
    private @Nullable String onReboot;

    @Option(
            names = "--cold",
            description = "boot the guest, even if an earlier run has cached a snapshot of it")
    private boolean cold;

    @Option(
            names = "--unpack-initrd",
            description = "decompress the initrd on the host, not in the guest")
    private boolean unpackInitrd;

    @Option(
            names = {"-v", "--verbose"},
            description = "show the stock guest's kernel messages")
    private boolean verbose;

    @Option(
            names = "--trace",
            description = "print each instruction's address to standard error (very slow)")
    private boolean trace;

    @Option(
            names = "--gdb",
            paramLabel = "PORT",
            description = "let GDB attach on this TCP port of 127.0.0.1; the guest waits for it")
    private @Nullable Integer gdb;

    @Option(
            names = "--debug-exit",
            description =
                    "a write of N to port 0xf4 ends the VM with status 2N+1 (for test kernels)")
    private boolean debugExit;

    @Option(
            names = "--debug-console",
            description = "bytes written to port 0xe9 go to standard output (for test kernels)")
    private boolean debugConsole;

    @Option(
            names = "--check",
            arity = "0..1",
            paramLabel = "WHICH",
            fallbackValue = "samples",
            description =
                    "compare translated code with the interpreter, and stop at a"
                            + " difference: 'samples' (default) or 'all' (slow)")
    private @Nullable String check;

    @Option(
            names = "--spec",
            paramLabel = "FILE",
            description =
                    "run the VM that this JSON file describes; only -d, --rm, --restart, --label, the cluster's options"
                            + " and the health options may be added")
    private @Nullable Path specFile;

    @Option(
            names = "--print-spec",
            description = "print the VM's description for --spec, and run nothing")
    private boolean printSpec;

    @Spec private @Nullable CommandSpec command;

    @Mixin private FirmwareOptions firmware = new FirmwareOptions();

    @Mixin private DiskBootOptions diskBoot = new DiskBootOptions();

    @Mixin private GuestOptions guestOptions = new GuestOptions();

    @Mixin private ControlOptions control = new ControlOptions();

    @Option(
            names = "--ha",
            paramLabel = "MODE",
            arity = "0..1",
            fallbackValue = "on",
            description =
                    "with -d: start the VM on another node if its own fails; 'unfenced' also with"
                            + " disks on NBD or NFS; 'checkpoints' is faster, but loses the latest writes")
    private @Nullable String ha;

    @Mixin private LabelOptions labels = new LabelOptions();

    @Mixin private PlacementOptions placement = new PlacementOptions();
    @Mixin private NodeOptions nodes = new NodeOptions();
    @Mixin private DeviceOptions devices = new DeviceOptions();

    @Mixin private InstrumentationOptions instrumentation = new InstrumentationOptions();

    public RunCommand(Home home, HostIo io) {
        this.home = home;
        this.io = io;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        VmDefinition vm = definition();
        String node = placement.node(guestOptions.detached() && !printSpec);
        if (printSpec) {
            io.lines().println(VmDefinitionJson.write(vm, home));
            return ExitStatus.OK;
        }
        if (guestOptions.detached()) {
            ScreenNotice notice = ScreenNotice.prepare(home, vm.spec(), io);
            String name = runDetached(vm.withNode(node));
            io.lines().println(name);
            if (notice != null) {
                notice.print(name);
            }
            if (vm.placement().ha() != PlacementSpec.Ha.OFF
                    && io.onTerminal()
                    && !guestOptions.quiet()) {
                report(
                        "queztl: a VM with local disks can fail over only after its first checkpoint; see 'queztl inspect %s'."
                                .formatted(name));
            }
            return ExitStatus.OK;
        }
        ForegroundRun.requireLocal(home);
        return ForegroundRun.run(home, vm, io, guestOptions.quiet());
    }

    private String runDetached(VmDefinition vm) throws IOException, InterruptedException {
        return DetachedStart.audited(
                home,
                "vm.run",
                vm.spec().guest() instanceof Guest.Image image ? image.image() : "",
                vm.spec().name(),
                node -> node.run(vm, this::report));
    }

    private void report(String line) {
        // The steps of a start end with dots, on whichever node it happens.
        if (!(guestOptions.quiet() && line.endsWith(" ..."))) {
            io.err().println(line);
        }
    }

    private void warn(String message) {
        io.err().println("queztl: warning: " + message);
    }

    /** Returns the longest names of the options on the command line. */
    private List<String> typed() {
        ParseResult typed = Objects.requireNonNull(command).commandLine().getParseResult();
        return typed.matchedOptions().stream().map(OptionSpec::longestName).distinct().toList();
    }

    /** Returns the VM of the options or of the file, and warns of settings without effect. */
    private VmDefinition definition() {
        Restart restart = guestOptions.restart();
        VmDefinition vm = specFile == null ? fromOptions() : fromFile(specFile);
        OptionTable.Kind kind = OptionTable.Kind.of(vm.spec().guest());
        OptionTable.check(typed(), kind, this::warn);
        if (specFile != null) {
            OptionTable.check(VmSpecJson.members(vm.spec(), home), kind, this::warn);
        }
        if (nodes.ignoresTransport()) {
            warn("--transport has no effect with --nodes 1.");
        }
        if (exec != null && guestOptions.hasCommand()) {
            warn("--exec replaces the COMMAND after IMAGE; give only one of them.");
        }
        if (typed().contains("--restart")) {
            vm = vm.withRestart(restart);
        }
        vm = labels.addLabels(vm);
        boolean stored = guestOptions.detached() && !guestOptions.removes();
        if (!stored && !printSpec && (!vm.restart().equals(Restart.NO) || !vm.labels().isEmpty())) {
            warn("'restart' and 'labels' have no effect without -d, or with --rm.");
            vm = vm.withRestart(Restart.NO).withLabels(Map.of());
        }
        vm = placement.addRules(vm);
        if (!stored && !printSpec && vm.placement().hasRules()) {
            throw CommandException.usage(
                    "node labels, affinity and anti-affinity need -d without --rm: other VMs run where they are started.");
        }
        if (ha != null) {
            vm = vm.withPlacement(vm.placement().withHa(PlacementSpec.Ha.parse(ha)));
        }
        if (!stored && !printSpec && vm.placement().failsOver()) {
            throw CommandException.usage(
                    "--ha needs -d without --rm: only persistent VMs fail over.");
        }
        return vm.withAutoRemove(!stored);
    }

    private VmDefinition fromOptions() {
        if (kernel != null && Files.isRegularFile(kernel.resolve(TREE_KERNEL))) {
            if (kernelModules == null && initrd == null && !hasOwnSystem()) {
                kernelModules = kernel;
            }
            kernel = kernel.resolve(TREE_KERNEL);
        } else if (kernel != null && Files.isRegularFile(kernel.resolve("Kbuild"))) {
            throw CommandException.usage(
                    "--kernel: %s has no %s; run make there first.".formatted(kernel, TREE_KERNEL));
        }
        if (kernelModules != null) {
            importKernel(kernelModules);
        } else if (hostRoot && kernel != null && kernelName() == null) {
            kernel = Path.of(KernelStore.of(home).addOnce(kernel, null).name());
        }
        if (guestOptions.hasDistro()) {
            // The warnings follow in definition().
            OptionTable.check(typed(), OptionTable.Kind.DISTRO, _ -> {});
            devices.connectByDefault();
            devices.enableAgent();
            memory = typed().contains("--memory") ? memory : DISTRO_MEMORY;
        } else if (devices.hasDisc()
                && !guestOptions.named()
                && !diskBoot.given()
                && !hasOwnFiles()) {
            if (!firmware.given()
                    && (kernel != null || append != null || exec != null || unpackInitrd)) {
                throw CommandException.usage(
                        "--cdrom boots the disc through firmware; leave --kernel, --append, --exec and --unpack-initrd out, or attach the image with --disk.");
            }
            firmware.useByDefault();
        }
        HealthCheckSpec health =
                guestOptions.health(devices.hasAgent(), !hasOwnSystem() && !hasOwnFiles());
        return VmDefinition.of(spec()).withHealth(health);
    }

    /** Stores the kernel with its drivers, and from then on names it like any stored kernel. */
    private void importKernel(Path modules) {
        if (kernel == null
                || kernelName() != null
                || initrd != null
                || hasOwnSystem()
                || guestOptions.hasDistro()) {
            throw CommandException.usage(
                    "--kernel-modules needs --kernel FILE, and the stock guest or an IMAGE; leave it out.");
        }
        if (!Files.isDirectory(modules)) {
            throw CommandException.usage(
                    "--kernel-modules: %s is not a folder; name one such as /lib/modules/RELEASE."
                            .formatted(modules));
        }
        try {
            // The guest's mounts would hide what a link leads to.
            kernelModules = modules.toRealPath();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        kernel = Path.of(KernelStore.of(home).addOnce(kernel, modules.toAbsolutePath()).name());
    }

    private VmDefinition fromFile(Path file) {
        List<String> others =
                typed().stream()
                        .filter(name -> !WITH_SPEC.contains(name) && !name.startsWith("--health-"))
                        .toList();
        if (!others.isEmpty() || guestOptions.named()) {
            throw CommandException.usage(
                    "--spec describes the whole VM; leave %s out."
                            .formatted(others.isEmpty() ? "IMAGE" : String.join(", ", others)));
        }
        VmDefinition vm = VmDefinitionJson.readDescription(file, home);
        return vm.withHealth(guestOptions.health(vm));
    }

    private boolean hasOwnSystem() {
        return firmware.given() || diskBoot.given();
    }

    private boolean hasOwnFiles() {
        return kernel != null && kernelName() == null || initrd != null;
    }

    /** Returns the spec of the options. */
    private VmSpec spec() {
        boolean ownSystem = hasOwnSystem();
        boolean files = hasOwnFiles();
        if (!guestOptions.hasDistro()) {
            diskBoot.check(
                    files || kernel != null || exec != null,
                    firmware.given(),
                    guestOptions.named());
        }
        guestOptions.check(
                files || ownSystem, ownSystem, exec, guestOptions.named() ? diskBoot.user() : null);
        if (devices.hasVolumes() && (ownSystem || files)) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "--volume needs a guest with Queztl's init; use --share FOLDER:TAG and"
                            + " mount TAG in the guest.");
        }
        firmware.check(files || kernel != null || append != null || exec != null || unpackInitrd);
        if (guestOptions.named() || ownSystem) {
            devices.connectByDefault();
        }
        if (!ownSystem && !files && guestOptions.hasAgentIfDetached()) {
            devices.enableAgent();
        }
        SpecResolver resolver = new SpecResolver(home);
        Guest guest = guest();
        List<DeviceConfig> all = new ArrayList<>(devices.configs(resolver));
        if (hostRoot && guest instanceof Guest.Stock stock) {
            guest = new Guest.Stock(HostRoot.command(exec, kernelModules), stock.linux());
            all.add(HostRoot.SHARE);
        }
        return VmSpec.builder(guest)
                .name(control.name())
                .cpus(cpus.count() * perNode("--cpus"))
                .memoryBytes(MemorySize.parse(memory) * perNode("--memory"))
                .nodes(nodes.layout())
                .timeScale(nodes.timeScale())
                .cpuModel(cpuModel)
                .accelerator(AcceleratorChoice.parse(accelerator))
                .devices(withScreenOfGpu(all))
                .mounts(devices.mounts(resolver))
                .patience(devices.patience())
                .tty(guestOptions.asksTerminal())
                .interactive(guestOptions.interactive())
                .restarts(restarts(guest))
                .debug(
                        new DebugOptions(
                                trace,
                                gdb,
                                check(),
                                debugExit,
                                debugConsole,
                                instrumentation.counters()))
                .limits(limits())
                .maximum(
                        new VmSpec.Maximum(
                                maxCpus, maxMemory == null ? 0 : MemorySize.parse(maxMemory)))
                .build();
    }

    /** Returns the factor of an option's value: its default is for each node. */
    private int perNode(String option) {
        return nodes.count() == 1 || typed().contains(option) ? 1 : nodes.count();
    }

    /** A GPU has a screen. Its secret address is printed unasked only for a user at a terminal. */
    private List<DeviceConfig> withScreenOfGpu(List<DeviceConfig> requested) {
        List<DeviceConfig> all = new ArrayList<>(requested);
        if (all.stream().anyMatch(GpuConfig.class::isInstance)
                && all.stream().noneMatch(DisplayConfig.class::isInstance)) {
            all.add(
                    DisplayConfig.of(
                            io.onTerminal()
                                    ? DisplayConfig.Viewer.WEB
                                    : DisplayConfig.Viewer.NONE));
        }
        return all;
    }

    private Limits limits() {
        Limits share = Limits.NONE.withCpu(cpus.percent()).withShares(shares);
        return limit == null ? share : share.parse(limit);
    }

    private Guest guest() {
        if (firmware.given()) {
            return firmware.guest(diskBoot.cloudInit(guestOptions.firstBoot()));
        }
        Guest.Linux linux = new Guest.Linux(append, unpackInitrd, verbose, cold, kernelName());
        if (guestOptions.hasDistro()) {
            return guestOptions.distro(diskBoot.cloudInit(guestOptions.firstBoot()), linux);
        }
        if (diskBoot.given()) {
            return new Guest.Disk(diskBoot.cloudInit(guestOptions.firstBoot()), linux);
        }
        if (guestOptions.named()) {
            return guestOptions.guest(exec, diskBoot.user(), devices.publishesAll(), linux, home);
        }
        Path file = linux.kernel() == null ? kernel : null;
        return file == null && initrd == null
                ? new Guest.Stock(exec, linux)
                : new Guest.Kernel(file, initrd, exec, linux);
    }

    /** Returns the value of {@code --kernel} if it names a stored kernel and no file; else null. */
    private @Nullable String kernelName() {
        String name = String.valueOf(kernel);
        return kernel != null && Files.notExists(kernel) && KernelStore.of(home).knows(name)
                ? name
                : null;
    }

    private boolean restarts(Guest guest) {
        return onReboot != null
                ? OnReboot.restarts(onReboot)
                : guestOptions.detached() && guest.isWholeSystem() && nodes.layout() == null;
    }

    private DebugOptions.Check check() {
        if (check == null) {
            return DebugOptions.Check.NONE;
        }
        return switch (check) {
            case "samples" -> DebugOptions.Check.SAMPLES;
            case "all" -> DebugOptions.Check.ALL;
            default ->
                    throw new CommandException(
                            ErrorCode.INVALID_ARGUMENT,
                            "--check takes 'samples' or 'all', not '%s'.".formatted(check));
        };
    }
}
