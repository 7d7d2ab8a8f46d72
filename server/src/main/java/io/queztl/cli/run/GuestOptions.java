package io.queztl.cli.run;

import io.queztl.api.VmDefinition;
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
import io.queztl.vmm.config.AgentConfig;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** What {@code queztl run} boots from a disk of its own making: Debian or an OCI image. */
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
            description = "what to run in it instead of its own command; all that follows is its")
    private List<String> command = new ArrayList<>();

    @Option(names = "--init", description = "boot the image's own /sbin/init instead of a command")
    private boolean init;

    @Option(
            names = "--persist",
            paramLabel = "NAME",
            description = "keep IMAGE's disk under this name, for the next run with it")
    private @Nullable String persist;

    @Option(
            names = {"-t", "--tty"},
            description = "give the command a terminal, if standard input is none, too")
    private boolean tty;

    @Option(
            names = {"-i", "--interactive"},
            description =
                    "give the command standard input, if that is no terminal; a terminal it has"
                            + " anyway")
    private boolean interactive;

    @Option(
            names = "--pull",
            paramLabel = "WHEN",
            description =
                    "ask the registry for IMAGE 'always', 'never', or if it is 'missing' here"
                            + " (default)")
    private Guest.Pull pull = Guest.Pull.MISSING;

    @Option(
            names = {"-q", "--quiet"},
            description = "say nothing of what is fetched")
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
                    "with -d, start the VM again when it has ended: 'no' (default), 'on-failure[:TIMES]',"
                            + " 'always' or 'unless-stopped'")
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

    /** Whether the VM is to go on without this command. */
    boolean detached() {
        return detach;
    }

    /** Whether nothing is to be left of the VM when it has ended. */
    boolean removes() {
        return container.removes();
    }

    /** Whether a guest of ours is to have the agent anyway, which {@code --init} forbids. */
    boolean hasAgentIfDetached() {
        return detach && !init;
    }

    /**
     * When a VM in the background is to be started again.
     *
     * @throws CommandException if that is said wrongly, or of another VM
     */
    Restart restart() {
        try {
            Restart when = Restart.parse(restart);
            if (!when.equals(Restart.NO) && (!detach || container.removes())) {
                throw new CommandException(
                        ErrorCode.INVALID_ARGUMENT,
                        "--restart is for VMs in the background that stay: say -d, and leave --rm out.");
            }
            return when;
        } catch (IllegalArgumentException e) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "--restart is wrong: %s.".formatted(e.getMessage()),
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
        return health.read(detach || agent, ours && !init, image != null && !debian(), null);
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

    /** Whether standard input is asked for. */
    boolean interactive() {
        return interactive;
    }

    /** Whether the command gets a terminal wherever this command has its streams. */
    boolean asksTerminal() {
        return tty;
    }

    /** Whether nothing is to be said of what is fetched. */
    boolean quiet() {
        return quiet;
    }

    /**
     * Keys and name for a system of the guest's own.
     *
     * @throws CommandException if a file of keys or the name is none
     */
    FirstBoot firstBoot() {
        return firstBoot.read();
    }

    private boolean debian() {
        return DebianImage.NAME.equals(image);
    }

    /**
     * Refuses what makes no sense without or with an image.
     *
     * @param otherBoot whether something else is booted
     * @param ownSystem whether that is a disk with a system of its own
     * @param exec a line for the guest's shell, or null
     * @param user whom a command is to run as, or null
     */
    void check(boolean otherBoot, boolean ownSystem, @Nullable String exec, @Nullable String user) {
        container.check(image != null && !debian() && !init, persist != null, exec != null);
        if (debian() && (init || exec != null || user != null || !command.isEmpty())) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "Debian is booted as a whole; leave --init, --exec, --user and COMMAND out ('queztl"
                            + " exec' runs commands in it, with --agent).");
        }
        boolean system = ownSystem || debian();
        if (!system && (firstBoot.hasKeys() || image == null && firstBoot.asked())) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "--ssh-key and --hostname are for a guest that is a whole system: 'queztl run"
                            + " debian', or a disk with --boot disk or --firmware.");
        }
        if (image == null && (init || persist != null)) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT, "--init and --persist need an IMAGE; name one.");
        }
        if (image != null && otherBoot) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "an IMAGE is booted with a kernel of 'queztl kernel ls', of which --kernel may"
                            + " name one; leave files, --initrd and --firmware out.");
        }
        if (init && (user != null || !command.isEmpty())) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "--init boots all of the image; leave its COMMAND and --user out.");
        }
    }

    /**
     * What is booted, if an image is named.
     *
     * @param exec a line for the image's shell, or null
     * @param user whom the command runs as, or null for the image's own user
     * @param publishAll whether the ports that the image names are to be published
     * @throws CommandException if an option is wrong or its file cannot be read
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
        ImageOverrides changes = container.changes(user, ProcessText.environment(home));
        return new Guest.Image(
                name,
                pull,
                persist,
                init,
                exec == null ? command : List.of("/bin/sh", "-c", exec),
                exec == null ? changes : changes.withoutEntrypoint(),
                init ? ContainerSetup.NONE : container.surroundings(),
                first.hostName(),
                publishAll,
                linux);
    }
}
