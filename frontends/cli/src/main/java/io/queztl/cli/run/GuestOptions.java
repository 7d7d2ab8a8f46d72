package io.queztl.cli.run;

import io.queztl.api.VmDefinition;
import io.queztl.api.spec.CloudInit;
import io.queztl.api.spec.ContainerSetup;
import io.queztl.api.spec.FirstBoot;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.HealthCheckSpec;
import io.queztl.api.spec.ImageOverrides;
import io.queztl.api.spec.Restart;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.process.ProcessText;
import io.queztl.guests.debian.DebianImage;
import io.queztl.guests.distro.Distro;
import io.queztl.vmm.config.AgentConfig;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * The options of {@code queztl run} for guests whose disk Queztl builds: Debian, a distribution or
 * an OCI image.
 */
final class GuestOptions {
    @Parameters(
            index = "0",
            arity = "0..1",
            paramLabel = "IMAGE",
            description = "an OCI image to run, such as alpine:3.20; or 'debian', Debian 12")
    private @Nullable String image;

    @Parameters(
            index = "1..*",
            arity = "0..*",
            paramLabel = "COMMAND",
            description =
                    "the command to run instead of the image's; all further arguments are"
                            + " passed to it")
    private List<String> command = new ArrayList<>();

    @Option(
            names = "--distro",
            paramLabel = "NAME",
            description =
                    "boot the official cloud image of a distribution, such as ubuntu:24.04; see 'queztl distro ls'")
    private @Nullable String distro;

    @Option(
            names = "--init",
            description =
                    "with COMMAND, run it under a small init, as in Docker; without, boot the image's own /sbin/init")
    private boolean init;

    @Option(
            names = "--persist",
            paramLabel = "NAME",
            description =
                    "keep IMAGE's disk under this name, and reuse it in later runs with"
                            + " that name")
    private @Nullable String persist;

    @Option(
            names = {"-t", "--tty"},
            description = "give the command a terminal, even if standard input is not one")
    private boolean tty;

    @Option(
            names = {"-i", "--interactive"},
            description = "pass standard input to the command; a terminal is passed anyway")
    private boolean interactive;

    @Option(
            names = "--pull",
            paramLabel = "WHEN",
            description =
                    "when to pull IMAGE: 'always', 'never', or if it is 'missing'" + " (default)")
    private Guest.Pull pull = Guest.Pull.MISSING;

    @Option(
            names = {"-q", "--quiet"},
            description = "do not report the progress of downloads")
    private boolean quiet;

    @Option(
            names = {"-d", "--detach"},
            description =
                    "run the VM in the background and print its name, for 'queztl logs', 'exec' and"
                            + " 'stop'")
    private boolean detach;

    @Option(
            names = "--restart",
            paramLabel = "WHEN",
            description =
                    "with -d, when to restart the VM after it ends: 'no' (default),"
                            + " 'on-failure[:TIMES]', 'always' or 'unless-stopped'")
    private String restart = "no";

    @Mixin private ContainerOptions container = new ContainerOptions();

    @Mixin private HealthOptions health = new HealthOptions();

    @Mixin private FirstBootOptions firstBoot = new FirstBootOptions();

    /** For picocli. */
    GuestOptions() {}

    /** Whether an image is named. */
    boolean named() {
        return image != null;
    }

    /** Whether a distribution is named. */
    boolean hasDistro() {
        return distro != null;
    }

    /** Returns the guest of the named distribution. */
    Guest distro(CloudInit cloudInit, Guest.Linux linux) {
        String name = Distro.named(Objects.requireNonNull(distro)).name();
        return new Guest.Distro(name, pull, persist, cloudInit, linux);
    }

    /** Whether the VM runs in the background. */
    boolean detached() {
        return detach;
    }

    /** Whether the VM is deleted when it ends. */
    boolean removes() {
        return container.removes();
    }

    /** Whether the guest gets the agent without {@code --agent}; its own init rules that out. */
    boolean hasAgentIfDetached() {
        return detach && !bootsOwnInit();
    }

    /**
     * Returns the restart policy.
     *
     * @throws CommandException if it is invalid, or the VM is not persistent
     */
    Restart restart() {
        try {
            Restart when = Restart.parse(restart);
            if (!when.equals(Restart.NO) && (!detach || container.removes())) {
                throw new CommandException(
                        ErrorCode.INVALID_ARGUMENT,
                        "--restart needs a persistent VM; add -d, and leave --rm out.");
            }
            return when;
        } catch (IllegalArgumentException e) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "invalid --restart: %s.".formatted(e.getMessage()),
                    e);
        }
    }

    /**
     * Returns the requested health check; null for the image's own.
     *
     * @param agent whether the guest has the agent even if the VM is not detached
     * @param ours whether the guest has Queztl's init
     * @throws CommandException if the options are invalid, or the guest cannot run checks
     */
    @Nullable HealthCheckSpec health(boolean agent, boolean ours) {
        return health.read(
                detach || agent, ours && !bootsOwnInit(), image != null && !debian(), null);
    }

    /** Returns the health check of a VM from a file, with the options applied to it. */
    @Nullable HealthCheckSpec health(VmDefinition vm) {
        Guest guest = vm.spec().guest();
        Guest.Image own = guest instanceof Guest.Image it ? it : null;
        return health.read(
                !vm.spec().devices(AgentConfig.class).isEmpty(),
                guest.ours() && (own == null || !own.init()),
                own != null,
                vm.health());
    }

    /** Whether a command follows the image's name. */
    boolean hasCommand() {
        return !command.isEmpty();
    }

    /** Whether the command receives standard input. */
    boolean interactive() {
        return interactive;
    }

    /** Whether the command gets a terminal, even if this process has none. */
    boolean asksTerminal() {
        return tty;
    }

    /** Whether the steps of the start are not reported. */
    boolean quiet() {
        return quiet;
    }

    /**
     * Returns the SSH keys and the host name of a full system.
     *
     * @throws CommandException if a key file or the name is invalid
     */
    FirstBoot firstBoot() {
        return firstBoot.read();
    }

    private boolean bootsOwnInit() {
        return init && command.isEmpty();
    }

    private boolean debian() {
        return DebianImage.NAME.equals(image);
    }

    /**
     * Rejects options that need an image, or that conflict with one.
     *
     * @param otherBoot whether something else is booted
     * @param ownSystem whether that is a disk with a system of its own
     * @param exec a line for the guest's shell, or null
     * @param user the user that runs the command, or null
     */
    void check(boolean otherBoot, boolean ownSystem, @Nullable String exec, @Nullable String user) {
        if (distro != null && image != null) {
            throw CommandException.usage(
                    "--distro boots a full system; leave '%s' out, and run commands with --run or 'queztl exec'."
                            .formatted(image));
        }
        container.check(
                image != null && !debian() && !bootsOwnInit(), persist != null, exec != null);
        if (debian() && (init || exec != null || user != null || !command.isEmpty())) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "'debian' boots a full system; leave --init, --exec, --user and"
                            + " COMMAND out (with --agent, 'queztl exec' runs commands in it).");
        }
        boolean system = ownSystem || debian() || distro != null;
        if (!system && (firstBoot.hasKeys() || image == null && firstBoot.given())) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "--ssh-key and --hostname need a full system: 'queztl run debian', or"
                            + " a disk with --boot disk or --firmware.");
        }
        if (image == null && distro == null && (init || persist != null)) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT, "--init and --persist need an IMAGE; name one.");
        }
        if (image != null && otherBoot) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "an IMAGE needs a kernel from 'queztl kernel ls', which --kernel may"
                            + " name; leave kernel files, --initrd and --firmware out.");
        }
        if (bootsOwnInit() && user != null) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "--init without COMMAND boots the image's own init; name a command, or leave --user out.");
        }
    }

    /**
     * Returns the guest of the named image.
     *
     * @param exec a line for the image's shell, or null
     * @param user the user that runs the command, or null for the image's own user
     * @param publishAll whether the ports that the image exposes are published
     * @throws CommandException if an option is invalid or its file cannot be read
     */
    Guest guest(
            @Nullable String exec,
            @Nullable String user,
            boolean publishAll,
            Guest.Linux linux,
            Home home) {
        String name = Objects.requireNonNull(image);
        FirstBoot first = firstBoot.read();
        if (debian()) {
            return new Guest.Debian(first, persist, linux);
        }
        FileAsImage.refuse(name);
        ImageOverrides changes = container.overrides(user, ProcessText.environment(home));
        return new Guest.Image(
                name,
                pull,
                persist,
                bootsOwnInit(),
                exec == null ? command : List.of("/bin/sh", "-c", exec),
                exec == null ? changes : changes.withoutEntrypoint(),
                bootsOwnInit() ? ContainerSetup.NONE : container.setup(init),
                first.hostName(),
                publishAll,
                linux);
    }
}
