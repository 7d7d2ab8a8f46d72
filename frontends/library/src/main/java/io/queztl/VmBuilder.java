package io.queztl;

import static io.queztl.base.CommandException.usage;

import io.queztl.api.VmDefinition;
import io.queztl.api.spec.ContainerSetup;
import io.queztl.api.spec.FirstBoot;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.ImageOverrides;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecBuilder;
import io.queztl.api.spec.Volume;
import io.queztl.base.process.ShellText;
import io.queztl.guests.debian.DebianImage;
import io.queztl.guests.kernel.KernelStore;
import io.queztl.vmm.config.DisplayConfig;
import io.queztl.vmm.config.Limits;
import io.queztl.vmm.config.NetConfig;
import io.queztl.vmm.config.VfioConfig;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Describes a VM. Without an image or a kernel, its guest is a small Linux with busybox. {@link
 * #build} checks the description, and can be called any number of times.
 */
public final class VmBuilder {
    private final VmHost host;

    /** Settings of the machine. They are applied, and so checked, by {@link #build}. */
    private final List<Consumer<VmSpecBuilder>> machine = new ArrayList<>();

    private boolean choseNetwork;
    private boolean hasVolumes;
    private @Nullable String image;
    private List<String> command = List.of();
    private final Map<String, Optional<String>> environment = new LinkedHashMap<>();
    private @Nullable String hostName;
    private @Nullable String user;
    private @Nullable String workingFolder;
    private @Nullable Path kernel;
    private @Nullable Path kernelModules;
    private @Nullable Path initrd;
    private @Nullable String kernelOptions;
    private @Nullable HealthCheck healthCheck;
    private RestartPolicy restartPolicy = RestartPolicy.NEVER;

    VmBuilder(VmHost host) {
        this.host = host;
    }

    private VmBuilder with(Consumer<VmSpecBuilder> setting) {
        machine.add(setting);
        return this;
    }

    // ---- the guest

    /** Sets an OCI image, such as {@code alpine:3.20}; {@code debian} is a whole Debian system. */
    public VmBuilder image(String name) {
        image = name;
        return this;
    }

    /** Replaces the image's command. The stock guest runs a single argument as a shell line. */
    public VmBuilder command(String... arguments) {
        command = List.of(arguments);
        return this;
    }

    /** Sets an environment variable of the image's command. */
    public VmBuilder environment(String name, String value) {
        environment.put(name, Optional.of(value));
        return this;
    }

    /** Sets the guest's host name. */
    public VmBuilder hostName(String name) {
        hostName = name;
        return this;
    }

    /** Sets the user of the image's command: {@code USER[:GROUP]}. */
    public VmBuilder user(String name) {
        user = name;
        return this;
    }

    /** Sets the working directory of the image's command. */
    public VmBuilder workingFolder(String path) {
        workingFolder = path;
        return this;
    }

    /**
     * Boots a kernel file: a bzImage, vmlinux or multiboot kernel. For an {@link #image}, {@link
     * #build} copies it to the host's kernels; its VirtIO and ext4 drivers are built in, or among
     * the {@link #kernelModules}.
     */
    public VmBuilder kernel(Path file) {
        kernel = file.toAbsolutePath();
        return this;
    }

    /**
     * Names the modules of the {@link #kernel} of an OCI image: a folder such as {@code
     * /lib/modules/RELEASE}.
     */
    public VmBuilder kernelModules(Path folder) {
        kernelModules = folder.toAbsolutePath();
        return this;
    }

    /** Sets the initial RAM disk. */
    public VmBuilder initrd(Path file) {
        initrd = file.toAbsolutePath();
        return this;
    }

    /** Sets text that is appended to the kernel's command line. */
    public VmBuilder kernelOptions(String text) {
        kernelOptions = text;
        return this;
    }

    /** Gives the guest's command a terminal, for {@link Vm#type}. */
    public VmBuilder terminal() {
        return with(spec -> spec.tty(true).interactive(true));
    }

    /** Sets the health check, which {@link Vm#health} reports. The default is the image's. */
    public VmBuilder healthCheck(HealthCheck check) {
        healthCheck = check;
        return this;
    }

    /** Sets when the VM is restarted after it has ended; the default is never. */
    public VmBuilder restartPolicy(RestartPolicy policy) {
        restartPolicy = policy;
        return this;
    }

    // ---- the machine

    /** Sets the VM's name; the default is any free name. */
    public VmBuilder name(String name) {
        return with(spec -> spec.name(name));
    }

    /** Sets the number of vCPUs; the default is 1. */
    public VmBuilder cpus(int count) {
        return with(spec -> spec.cpus(count));
    }

    /** Sets the memory size; the default is 512 MiB. */
    public VmBuilder memory(MiB amount) {
        return with(spec -> spec.memoryBytes(amount.bytes()));
    }

    /** Sets the size up to which {@link Vm#resize} can grow the running VM. */
    public VmBuilder resizableTo(int maxCpus, MiB maxMemory) {
        return with(spec -> spec.maximum(new VmSpec.Maximum(maxCpus, maxMemory.bytes())));
    }

    /** Sets what runs the vCPUs; the default is {@link Accelerator#AUTO}. */
    public VmBuilder accelerator(Accelerator accelerator) {
        return with(spec -> spec.accelerator(accelerator.choice()));
    }

    /** Limits the VM's use of the host, such as {@code cpu=0.5,disk=10M,iops=1000,net=5M}. */
    public VmBuilder limits(String text) {
        return with(spec -> spec.limits(Limits.NONE.parse(text)));
    }

    /**
     * Adds a screen of 640 by 480 to 3840 by 2160 pixels, with keyboard and tablet, for {@link
     * Vm#screenshot} and the web console.
     */
    public VmBuilder screen(int width, int height) {
        return with(spec ->
                spec.device(new DisplayConfig(DisplayConfig.Viewer.NONE, width, height, null)));
    }

    /** Adds a GPU for OpenCL programs to a guest that is Debian or an image. */
    public VmBuilder gpu(Gpu gpu) {
        return with(spec -> spec.device(gpu.config()));
    }

    /**
     * Assigns a PCI device of the host, such as {@code 0000:03:00.0}, which is bound to vfio-pci.
     */
    public VmBuilder vfio(String address) {
        return with(spec -> spec.device(new VfioConfig(address)));
    }

    // ---- storage

    /** Mounts a folder or file of the host at a path of the guest, which may write to it. */
    public VmBuilder volume(Path folder, String path) {
        return volume(folder.toAbsolutePath(), path, true);
    }

    /** Mounts a folder or file of the host at a path of the guest, which can only read it. */
    public VmBuilder readOnlyVolume(Path folder, String path) {
        return volume(folder.toAbsolutePath(), path, false);
    }

    private VmBuilder volume(Path folder, String path, boolean writable) {
        hasVolumes = true;
        return with(spec -> {
            Path source = host.resolver().source(folder.toString());
            spec.volumes(List.of(Volume.of(source, path, writable)));
        });
    }

    /** Adds a disk. The guest has them in order: {@code /dev/vda}, {@code /dev/vdb} and so on. */
    public VmBuilder disk(Disk disk) {
        return with(spec -> spec.device(disk.config()));
    }

    /** Adds a disk that the guest may write to. */
    public VmBuilder disk(Path image, DiskFormat format) {
        return disk(Disk.of(image, format));
    }

    /** Adds a disk that the guest can only read. */
    public VmBuilder readOnlyDisk(Path image, DiskFormat format) {
        return disk(Disk.of(image, format).readOnly());
    }

    // ---- networks

    /** Forwards a port of 127.0.0.1 to a TCP port of the guest. */
    public VmBuilder publish(int hostPort, int guestPort) {
        return with(spec -> spec.publish(hostPort, guestPort));
    }

    /** Forwards any free port of 127.0.0.1 to a TCP port of the guest; see {@link Vm#port}. */
    public VmBuilder publish(int guestPort) {
        return publish(0, guestPort);
    }

    /**
     * Adds an interface in a named network. A VM for which no interface is chosen gets one in user
     * mode, through which it reaches the outside.
     */
    public VmBuilder network(Network network) {
        return nic(spec -> {
            host.resolver().requireNetwork(network.membership().network());
            spec.network(network.membership());
        });
    }

    /** Adds an interface in the syntax of {@code queztl run --net}, such as a network's name. */
    public VmBuilder network(String network) {
        return nic(spec -> {
            NetConfig config = host.resolver().network(network);
            if (config != null) {
                spec.device(config);
            }
        });
    }

    /** Adds an interface that is connected to a TAP interface of the host. */
    public VmBuilder tap(Tap tap) {
        return nic(tap::addTo);
    }

    /** Leaves out the default interface. */
    public VmBuilder noNetwork() {
        return nic(spec -> {});
    }

    private VmBuilder nic(Consumer<VmSpecBuilder> setting) {
        choseNetwork = true;
        return with(setting);
    }

    // ---- the result

    /**
     * Returns a VM that can {@linkplain Vm#boot boot}.
     *
     * @throws QueztlException if a setting is invalid, or does not apply to the kind of guest
     */
    public Vm build() {
        return new Vm(host, Failures.call(this::definition));
    }

    VmDefinition definition() {
        VmSpecBuilder spec = VmSpec.builder(guest()).agent();
        machine.forEach(setting -> setting.accept(spec));
        if (!choseNetwork) {
            spec.userNetwork();
        }
        VmDefinition definition =
                VmDefinition.of(spec.build())
                        .withRestart(restartPolicy.restart())
                        .withHealth(healthCheck == null ? null : healthCheck.spec());
        definition.validate();
        return definition;
    }

    private Guest guest() {

        boolean ownFiles = kernel != null || initrd != null;
        refuse(image != null && initrd != null, "initrd()", "an image, which has its own");
        refuse(
                kernelModules != null
                        && (kernel == null || image == null || image.equals(DebianImage.NAME)),
                "kernelModules()",
                "a guest that is not an OCI image with kernel()");
        String imported =
                image == null || kernel == null
                        ? null
                        : KernelStore.of(host.home()).addOnce(kernel, kernelModules).name();
        Guest.Linux linux = new Guest.Linux(kernelOptions, false, false, false, imported);
        if (image != null && !image.equals(DebianImage.NAME)) {
            ImageOverrides overrides =
                    new ImageOverrides(new LinkedHashMap<>(environment), workingFolder, user, null);
            return new Guest.Image(
                    image,
                    Guest.Pull.MISSING,
                    null,
                    false,
                    command,
                    overrides,
                    ContainerSetup.NONE,
                    hostName,
                    false,
                    linux);
        }
        refuse(
                !environment.isEmpty() || user != null || workingFolder != null,
                "environment(), user() and workingFolder()",
                "a guest that is not an OCI image");
        if (image != null) {
            refuse(
                    !command.isEmpty(),
                    "command()",
                    "the image 'debian', which boots a whole system");
            return new Guest.Debian(new FirstBoot(List.of(), hostName), null, linux);
        }
        refuse(hostName != null, "hostName()", "a guest without an image");
        String line =
                command.isEmpty()
                        ? null
                        : command.size() == 1 ? command.getFirst() : ShellText.quoted(command);
        if (!ownFiles) {
            return new Guest.Stock(line, linux);
        }
        refuse(
                initrd != null && line != null,
                "command()",
                "initrd(), since only the stock initrd runs it");
        refuse(hasVolumes, "volume()", "kernel() or initrd(), since Queztl's init mounts volumes");
        return new Guest.Kernel(kernel, initrd, line, linux);
    }

    private static void refuse(boolean wrong, String methods, String guest) {
        if (wrong) {
            throw usage("cannot use %s with %s.".formatted(methods, guest));
        }
    }
}
