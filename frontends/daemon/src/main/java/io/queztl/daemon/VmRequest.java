package io.queztl.daemon;

import io.queztl.api.resource.ImageService;
import io.queztl.api.spec.CloudInit;
import io.queztl.api.spec.ContainerSetup;
import io.queztl.api.spec.FirstBoot;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.ImageOverrides;
import io.queztl.api.spec.PublishedPorts;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecBuilder;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.json.RecordJson;
import io.queztl.base.process.ShellText;
import io.queztl.guests.distro.Distro;
import io.queztl.node.SpecResolver;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.DisplayConfig;
import io.queztl.vmm.config.GpuConfig;
import io.queztl.vmm.config.Limits;
import io.queztl.vmm.config.MemorySize;
import io.queztl.vmm.config.NetConfig;
import io.queztl.vmm.config.VmConfig;
import io.queztl.vmm.config.VmException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * The common options of {@code queztl run} as members of {@code POST /v1/vms}. Everything else
 * needs the member {@code spec}.
 *
 * @param image an OCI image, {@code debian}, or null for the stock guest
 * @param command for the image, or a line for the stock guest's shell; empty for the default
 * @param cpus the number of vCPUs
 * @param memory such as {@code 512M}
 * @param ports in the syntax of {@code -p}
 * @param environment the variables of an image's command
 * @param volumes in the syntax of {@code -v}
 * @param disks in the syntax of {@code --disk}
 * @param nets in the syntax of {@code --net}; empty for one user-mode interface
 * @param allow in the syntax of {@code --allow}; empty for all destinations that are not forbidden
 * @param persist the name of a disk that outlives the VM
 * @param sshKeys public keys that may log in, for Debian
 * @param user the user of an image's command
 * @param workingFolder its working directory
 * @param tty give it a terminal
 * @param limits in the syntax of {@code --limit}; null for none
 * @param maxCpus the limit for adding vCPUs; null for {@code cpus}
 * @param maxMemory the limit for adding memory; null for {@code memory}
 * @param distro the name of a distribution to boot
 * @param cdrom the path of an ISO image to boot
 * @param firmware what boots that, or else the disks; null for OVMF with a disc, else none
 * @param systemDisk a disk volume that becomes the firmware's first disk
 * @param screen add a screen
 * @param gpu add a simulated GPU
 */
public record VmRequest(
        @Nullable String image,
        List<String> command,
        int cpus,
        String memory,
        List<String> ports,
        Map<String, String> environment,
        List<String> volumes,
        List<String> disks,
        List<String> nets,
        List<String> allow,
        @Nullable String persist,
        @Nullable String hostName,
        List<String> sshKeys,
        @Nullable String user,
        @Nullable String workingFolder,
        boolean tty,
        @Nullable String limits,
        @Nullable Integer maxCpus,
        @Nullable String maxMemory,
        @Nullable String distro,
        @Nullable String cdrom,
        @Nullable String firmware,
        @Nullable String systemDisk,
        boolean screen,
        boolean gpu) {
    private static final String DISTRO_MEMORY = "1G";
    private static final RecordJson JSON =
            new RecordJson(
                    Map.of(),
                    Map.of(
                            "VmRequest.cpus",
                            1,
                            "VmRequest.memory",
                            MemorySize.format(VmConfig.DEFAULT_MEMORY)),
                    true);

    /**
     * Reads the members of a request.
     *
     * @param members of a JSON object
     * @throws CommandException if one is unknown or has the wrong type
     */
    static VmRequest read(Map<?, ?> members) {
        try {
            Map<Object, Object> all = new LinkedHashMap<>(members);
            if (all.get("distro") != null) {
                all.putIfAbsent("memory", DISTRO_MEMORY);
            }
            return JSON.read(VmRequest.class, all);
        } catch (RecordJson.ShapeException e) {
            throw new CommandException(ErrorCode.INVALID_ARGUMENT, e.getMessage() + ".");
        }
    }

    /**
     * Builds the spec.
     *
     * @param home resolves the names of networks and volumes
     * @throws CommandException if a member is invalid, as does {@link VmException}
     */
    VmSpec spec(Home home) {
        SpecResolver resolver = new SpecResolver(home);
        Guest guest = MemberErrors.combine(() -> guest(new Guest.Linux(null, false, false, false)));
        VmSpecBuilder spec = VmSpec.builder(guest);
        if (systemDisk instanceof String name) {
            spec.device(MemberErrors.parse("systemDisk", () -> resolver.wholeDisk(name)));
        }
        for (String disk : disks) {
            spec.device(MemberErrors.parse("disks", () -> DiskConfig.parse(disk)));
        }
        if (cdrom != null) {
            spec.device(DiskConfig.ofDisc(cdrom));
        }
        if (screen) {
            spec.device(DisplayConfig.of(DisplayConfig.Viewer.NONE));
        }
        if (gpu) {
            spec.device(new GpuConfig(GpuConfig.Backend.SIMULATOR, GpuConfig.DEFAULT_MEMORY, 100));
        }
        for (String net : nets.isEmpty() ? List.of("user") : nets) {
            NetConfig config =
                    MemberErrors.parse("nets", () -> Optional.ofNullable(resolver.network(net)))
                            .orElse(null);
            if (config != null) {
                spec.device(
                        allow.isEmpty()
                                ? config
                                : MemberErrors.parse("allow", () -> config.reaching(allow)));
            }
        }
        MemberErrors.parse("ports", () -> spec.publish(PublishedPorts.parse(ports)));
        MemberErrors.parse("volumes", () -> spec.volumes(resolver.volumes(volumes)));
        String rates = limits;
        if (rates != null) {
            spec.limits(MemberErrors.parse("limits", () -> Limits.NONE.parse(rates)));
        }
        spec.restarts(guest.isWholeSystem());
        if (!(guest instanceof Guest.Firmware)) {
            spec.agent();
        }
        spec.cpus(cpus)
                .memoryBytes(bytes("memory", memory))
                .tty(tty)
                .interactive(tty)
                .maximum(
                        new VmSpec.Maximum(
                                maxCpus == null ? 0 : maxCpus, bytes("maxMemory", maxMemory)));
        return MemberErrors.combine(spec::build);
    }

    private static long bytes(String member, @Nullable String size) {
        return size == null ? 0 : MemberErrors.parse(member, () -> MemorySize.parse(size));
    }

    /** Returns a guest with its own kernel and cloud-init. */
    private Guest system(Guest.Linux linux) {
        if (image != null
                || !command.isEmpty()
                || !environment.isEmpty()
                || workingFolder != null) {
            throw CommandException.usage(
                    "'image', 'command', 'environment' and 'workingFolder' do not go with 'distro', 'cdrom' or 'firmware'; leave them out.");
        }
        CloudInit init = new CloudInit(new FirstBoot(sshKeys, hostName), user, List.of(), null);
        if (distro instanceof String name && !hasFirmware()) {
            return new Guest.Distro(
                    MemberErrors.parse("distro", () -> Distro.named(name)).name(),
                    Guest.Pull.MISSING,
                    persist,
                    init,
                    linux);
        }
        if (distro != null || persist != null || !volumes.isEmpty()) {
            throw CommandException.usage(
                    "'distro', 'persist' and 'volumes' do not go with 'cdrom', 'firmware' or 'systemDisk'; leave them out.");
        }
        return new Guest.Firmware(Objects.requireNonNullElse(firmware, "ovmf"), null, false, init);
    }

    private boolean hasFirmware() {
        return cdrom != null || firmware != null || systemDisk != null;
    }

    private Guest guest(Guest.Linux linux) {
        if (distro != null || hasFirmware()) {
            return system(linux);
        }
        boolean debian = ImageService.DEBIAN.equals(image);
        if (image == null || debian) {
            boolean others =
                    !environment.isEmpty()
                            || user != null
                            || workingFolder != null
                            || image == null && (persist != null || hostName != null)
                            || debian && !command.isEmpty();
            if (others) {
                throw new CommandException(
                        ErrorCode.INVALID_ARGUMENT,
                        "'environment', 'user' and 'workingFolder' need an OCI 'image', 'persist' and 'hostName' need"
                                + " any 'image', and 'debian' takes no 'command'; leave them out.");
            }
        }
        if (!debian && !sshKeys.isEmpty()) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "'sshKeys' applies only to the image 'debian' and to a 'distro'; leave it out.");
        }
        if (debian) {
            return new Guest.Debian(new FirstBoot(sshKeys, hostName), persist, linux);
        }
        if (image == null) {
            return new Guest.Stock(
                    command.isEmpty()
                            ? null
                            : command.size() == 1 ? command.getFirst() : ShellText.quoted(command),
                    linux);
        }
        Map<String, Optional<String>> variables = new LinkedHashMap<>();
        environment.forEach((name, value) -> variables.put(name, Optional.of(value)));
        return new Guest.Image(
                image,
                Guest.Pull.MISSING,
                persist,
                false,
                command,
                new ImageOverrides(variables, workingFolder, user, null),
                ContainerSetup.NONE,
                hostName,
                false,
                linux);
    }
}
