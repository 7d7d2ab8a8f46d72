package io.queztl.cli.run;

import io.queztl.api.VmDefinition;
import io.queztl.api.spec.AcceleratorChoice;
import io.queztl.api.spec.ContainerSetup;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.ImageOverrides;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecBuilder;
import io.queztl.base.CommandException;
import io.queztl.base.files.Home;
import io.queztl.base.process.ProcessText;
import io.queztl.cli.common.CpuAmount;
import io.queztl.guests.debian.DebianImage;
import io.queztl.node.SpecResolver;
import io.queztl.vmm.config.MemorySize;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/**
 * The options of {@code queztl run} that describe the members of a group, and that an update can
 * change.
 */
public final class MemberOptions {
    @Option(
            names = {"-c", "--cpus"},
            paramLabel = "N",
            converter = CpuAmount.Converter.class,
            description =
                    "vCPUs of each member (default: 1); 0.5 is one vCPU limited to half a core")
    private @Nullable CpuAmount cpus;

    @Option(
            names = {"-m", "--memory"},
            paramLabel = "SIZE",
            description = "RAM of each member, such as 256M (default: 512M)")
    private @Nullable String memory;

    @Option(
            names = "--accel",
            paramLabel = "auto|kvm|software",
            description = "what runs the vCPUs")
    private @Nullable String accelerator;

    @Mixin private CommandOptions process = new CommandOptions();

    @Option(
            names = {"-u", "--user"},
            paramLabel = "USER[:GROUP]",
            description = "the user that runs the command")
    private @Nullable String user;

    @Mixin private LabelOptions labels = new LabelOptions();

    @Option(
            names = "--pull",
            paramLabel = "WHEN",
            description = "when to pull IMAGE: 'always', 'never', or if it is 'missing' (default)")
    private Guest.Pull pull = Guest.Pull.MISSING;

    @Option(
            names = "--cold",
            description =
                    "boot each member instead of forking a template, for programs that must not be copied; --cold=false undoes it")
    private @Nullable Boolean cold;

    @Mixin private HealthOptions health = new HealthOptions();
    @Mixin private RuleOptions rules = new RuleOptions();

    /** For picocli. */
    public MemberOptions() {}

    /** The options about networks and ports, which are the group's for its whole life. */
    public static final class Networking {
        @Mixin private NetworkOptions options = new NetworkOptions();

        /** For picocli. */
        public Networking() {}

        /** Returns the definition that has these options and otherwise the defaults. */
        public VmDefinition definition(String image, Home home) {
            options.connectByDefault();
            Guest.Image guest =
                    new Guest.Image(
                            image,
                            Guest.Pull.MISSING,
                            null,
                            false,
                            List.of(),
                            ImageOverrides.NONE,
                            ContainerSetup.NONE,
                            null,
                            options.publishesAll(),
                            new Guest.Linux(null, false, false, false));
            return VmDefinition.of(
                    VmSpec.builder(guest)
                            .devices(options.configs(new SpecResolver(home)))
                            .agent()
                            .build());
        }
    }

    /**
     * Returns a definition with what the options say; the rest stays.
     *
     * @param image null to keep the image
     * @param command empty to keep the command, unless there is a new entry point
     */
    public VmDefinition applyTo(
            VmDefinition old, @Nullable String image, List<String> command, Home home) {
        VmSpecBuilder spec =
                old.spec().toBuilder()
                        .guest(guest((Guest.Image) old.spec().guest(), image, command, home));
        if (cpus != null) {
            spec.cpus(cpus.count()).limits(old.spec().limits().withCpu(cpus.percent()));
        }
        if (memory != null) {
            spec.memoryBytes(MemorySize.parse(memory));
        }
        if (accelerator != null) {
            spec.accelerator(AcceleratorChoice.parse(accelerator));
        }
        return labels.addLabels(rules.addRules(old))
                .withSpec(spec.build())
                .withHealth(health.read(true, true, true, old.health()));
    }

    private Guest.Image guest(
            Guest.Image old, @Nullable String image, List<String> command, Home home) {
        if (DebianImage.NAME.equals(image)) {
            throw CommandException.usage(
                    "'debian' is a full system, and a group runs the command of an OCI image; name one, such as debian:12.");
        }
        if (image != null) {
            FileAsImage.refuse(image);
        }
        Guest.Linux linux = old.linux();
        return new Guest.Image(
                Objects.requireNonNullElse(image, old.image()),
                pull,
                null,
                false,
                command.isEmpty() && !process.hasEntrypoint() ? old.command() : command,
                process.applyTo(old.changes(), user, ProcessText.environment(home)),
                old.surroundings(),
                null,
                old.publishAll(),
                new Guest.Linux(
                        linux.append(),
                        linux.unpackInitrd(),
                        linux.verbose(),
                        cold == null ? linux.cold() : cold,
                        linux.kernel()));
    }
}
