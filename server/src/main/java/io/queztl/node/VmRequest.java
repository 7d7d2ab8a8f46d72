package io.queztl.node;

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
import io.queztl.guests.debian.DebianImage;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.Limits;
import io.queztl.vmm.config.MemorySize;
import io.queztl.vmm.config.NetConfig;
import io.queztl.vmm.config.VmConfig;
import io.queztl.vmm.config.VmException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * A VM as programs ask for one that know the everyday words only: what {@code queztl run} has as
 * options. All else has to be said as a {@link VmSpec}.
 *
 * @param image an OCI image, {@code debian}, or null for the stock guest
 * @param command of the image, or a line for the stock guest's shell; empty for their own
 * @param cpus number of vCPUs
 * @param memory such as {@code 512M}
 * @param ports as those of {@code -p}
 * @param environment variables of an image's command
 * @param volumes as those of {@code -v}
 * @param disks as those of {@code --disk}
 * @param nets as those of {@code --net}; none for a network in user mode
 * @param allow as those of {@code --allow}; none for all places that are not forbidden
 * @param persist keep the disk under this name
 * @param hostName the guest's name
 * @param sshKeys public keys that may log in, for Debian
 * @param user whom an image's command runs as
 * @param workingFolder where it starts
 * @param tty give it a terminal
 * @param limits as those of {@code --limit}; null for none
 * @param maxCpus as {@code --max-cpus}; null for those it begins with
 * @param maxMemory as {@code --max-memory}; null for what it begins with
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
        @Nullable String maxMemory) {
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
     * Reads one.
     *
     * @param members of a JSON object
     * @throws CommandException if it makes no sense
     */
    public static VmRequest read(Map<?, ?> members) {
        try {
            return JSON.read(VmRequest.class, members);
        } catch (RecordJson.ShapeException e) {
            throw new CommandException(ErrorCode.INVALID_ARGUMENT, e.getMessage() + ".");
        }
    }

    /**
     * All that is wanted.
     *
     * @throws CommandException if something makes no sense
     * @throws VmException the same
     */
    public VmSpec spec(Home home) {
        return spec(home, null);
    }

    /**
     * The same.
     *
     * @param kernelOptions added to the kernel's command line, or null
     */
    public VmSpec spec(Home home, @Nullable String kernelOptions) {
        SpecResolver resolver = new SpecResolver(home);
        VmSpecBuilder spec =
                VmSpec.builder(guest(new Guest.Linux(kernelOptions, false, false, false)));
        disks.forEach(disk -> spec.device(DiskConfig.parse(disk)));
        for (String net : nets.isEmpty() ? List.of("user") : nets) {
            NetConfig config = resolver.network(net);
            if (config != null) {
                spec.device(allow.isEmpty() ? config : config.reaching(allow));
            }
        }
        return spec.publish(PublishedPorts.parse(ports))
                .volumes(resolver.volumes(volumes))
                .agent()
                .cpus(cpus)
                .memoryBytes(MemorySize.parse(memory))
                .tty(tty)
                .interactive(tty)
                .limits(limits == null ? Limits.NONE : Limits.NONE.parse(limits))
                .maximum(
                        new VmSpec.Maximum(
                                maxCpus == null ? 0 : maxCpus,
                                maxMemory == null ? 0 : MemorySize.parse(maxMemory)))
                .build();
    }

    private Guest guest(Guest.Linux linux) {
        boolean debian = DebianImage.NAME.equals(image);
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
                        "'environment', 'user', 'workingFolder' and the like are for the command of"
                                + " an 'image'; leave them out.");
            }
        }
        if (!debian && !sshKeys.isEmpty()) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "'sshKeys' are for the image 'debian'; leave them out.");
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
