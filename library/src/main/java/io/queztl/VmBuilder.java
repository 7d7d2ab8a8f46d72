package io.queztl;

import io.queztl.api.spec.Guest;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.node.VmRequest;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** What a VM is to have. Without an image it is a small Linux with busybox. */
public final class VmBuilder {
    private @Nullable String image;
    private List<String> command = List.of();
    private int cpus = 1;
    private MiB memory = MiB.of(512);
    private final List<String> ports = new ArrayList<>();
    private final Map<String, String> environment = new LinkedHashMap<>();
    private final List<String> volumes = new ArrayList<>();
    private final List<String> disks = new ArrayList<>();
    private final List<String> networks = new ArrayList<>();
    private @Nullable String name;
    private boolean terminal;
    private @Nullable String limits;
    private @Nullable Integer maxCpus;
    private @Nullable String maxMemory;
    private @Nullable String hostName;
    private @Nullable String user;
    private @Nullable String workingFolder;
    private @Nullable Path kernel;
    private @Nullable Path initrd;
    private @Nullable String kernelOptions;

    VmBuilder() {}

    /** An OCI image, such as {@code alpine:3.20}; or {@code debian}, which is Debian as a whole. */
    public VmBuilder image(String name) {
        image = name;
        return this;
    }

    /** What runs in place of the image's own command. */
    public VmBuilder command(String... words) {
        command = List.of(words);
        return this;
    }

    /** Number of vCPUs; 1 if it is not said. */
    public VmBuilder cpus(int count) {
        cpus = count;
        return this;
    }

    /** Memory; 512 MiB if it is not said. */
    public VmBuilder memory(MiB amount) {
        memory = amount;
        return this;
    }

    /** Has a port of 127.0.0.1 lead to a TCP port of the guest. */
    public VmBuilder publish(int hostPort, int guestPort) {
        ports.add(hostPort + ":" + guestPort);
        return this;
    }

    /** The same with any free port, which {@link Vm#port} tells. */
    public VmBuilder publish(int guestPort) {
        ports.add(String.valueOf(guestPort));
        return this;
    }

    /** A variable of the image's command. */
    public VmBuilder environment(String name, String value) {
        environment.put(name, value);
        return this;
    }

    /** A folder of this host at a path of the guest, which may write to it. */
    public VmBuilder volume(Path folder, String path) {
        volumes.add(folder.toAbsolutePath() + ":" + path);
        return this;
    }

    /** The same for a guest that may only read it. */
    public VmBuilder readOnlyVolume(Path folder, String path) {
        volumes.add(folder.toAbsolutePath() + ":" + path + ":ro");
        return this;
    }

    /** A disk, which the guest may write to: its {@code /dev/vda}, {@code /dev/vdb} and so on. */
    public VmBuilder disk(Path image, DiskFormat format) {
        return disk(image, format, "");
    }

    /** A disk that the guest may only read. */
    public VmBuilder readOnlyDisk(Path image, DiskFormat format) {
        return disk(image, format, ",ro");
    }

    private VmBuilder disk(Path image, DiskFormat format, String more) {
        String path = image.toAbsolutePath().toString().replace(",", ",,");
        disks.add(path + ",format=" + format.name().toLowerCase(Locale.ROOT) + more);
        return this;
    }

    /**
     * A network that {@code queztl network create} has made, where VMs find each other by name; or
     * anything else that {@code --net} takes. Without one it has a network of its own, by which it
     * reaches others.
     */
    public VmBuilder network(String network) {
        networks.add(network);
        return this;
    }

    /** What other VMs and commands call it; a name that is free if it is not said. */
    public VmBuilder name(String wanted) {
        name = wanted;
        return this;
    }

    /** Gives the guest's command a terminal, to {@link Vm#type} on. */
    public VmBuilder terminal() {
        terminal = true;
        return this;
    }

    /** The most that it takes of this host, such as {@code cpu=0.5,disk=10M,iops=1000,net=5M}. */
    public VmBuilder limits(String text) {
        limits = text;
        return this;
    }

    /** The most that {@link Vm#resize} can give the guest. */
    public VmBuilder resizableTo(int mostCpus, MiB mostMemory) {
        maxCpus = mostCpus;
        maxMemory = mostMemory.count() + "M";
        return this;
    }

    /** The guest's name. */
    public VmBuilder hostName(String wanted) {
        hostName = wanted;
        return this;
    }

    /** Whom the image's command runs as: {@code USER[:GROUP]}. */
    public VmBuilder user(String name) {
        user = name;
        return this;
    }

    /** Where the image's command starts. */
    public VmBuilder workingFolder(String path) {
        workingFolder = path;
        return this;
    }

    /** A kernel of your own, in place of an image: a bzImage, vmlinux or multiboot kernel. */
    public VmBuilder kernel(Path file) {
        kernel = file;
        return this;
    }

    /** Its initial RAM disk. */
    public VmBuilder initrd(Path file) {
        initrd = file;
        return this;
    }

    /** What is added to the kernel's command line. */
    public VmBuilder kernelOptions(String text) {
        kernelOptions = text;
        return this;
    }

    /**
     * A VM that can boot.
     *
     * @throws QueztlException if something makes no sense
     */
    public Vm build() {
        return new Vm(Vm.guarded(this::spec));
    }

    /** The VM's description. */
    VmSpec spec() {
        VmSpec spec =
                new VmRequest(
                                image,
                                command,
                                cpus,
                                memory.count() + "M",
                                ports,
                                environment,
                                volumes,
                                disks,
                                networks,
                                List.of(),
                                null,
                                hostName,
                                List.of(),
                                user,
                                workingFolder,
                                terminal,
                                limits,
                                maxCpus,
                                maxMemory)
                        .spec(Home.current(), kernelOptions)
                        .named(name);
        if (kernel == null && initrd == null) {
            return spec;
        }
        if (!(spec.guest() instanceof Guest.Stock stock)) {
            throw CommandException.usage(
                    "an image has a kernel; leave the image or the other kernel out.");
        }
        if (initrd != null && stock.exec() != null) {
            throw CommandException.usage(
                    "command() needs the stock initrd to carry it; leave it or initrd() out.");
        }
        if (!volumes.isEmpty()) {
            throw CommandException.usage(
                    "volume() is for guests that Queztl starts up; leave it or kernel() and initrd() out.");
        }
        return spec.booting(new Guest.Kernel(kernel, initrd, stock.exec(), stock.linux()));
    }
}
