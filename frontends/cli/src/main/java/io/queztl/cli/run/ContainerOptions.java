package io.queztl.cli.run;

import static io.queztl.base.CommandException.usage;

import io.queztl.api.spec.ContainerSetup;
import io.queztl.api.spec.ImageOverrides;
import io.queztl.base.CommandException;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The options that {@code queztl run IMAGE} shares with {@code docker run}. */
final class ContainerOptions {
    @Mixin private CommandOptions command = new CommandOptions();

    @Mixin private ContainerSetupOptions setup = new ContainerSetupOptions();

    @Option(
            names = "--rm",
            description =
                    "with -d, delete the VM when it ends; a foreground VM is always"
                            + " deleted, except for a --persist disk")
    private boolean remove;

    /** For picocli. */
    ContainerOptions() {}

    /** Whether the VM is deleted when it ends. */
    boolean removes() {
        return remove;
    }

    /**
     * Rejects options that need the command of an image, or that conflict.
     *
     * @param container whether a command of an image is run
     * @param persist whether its disk is persistent
     * @param exec whether a shell runs in place of the image's own programs
     */
    void check(boolean container, boolean persist, boolean exec) {
        if (command.given() && !container) {
            throw usage(
                    "--env, --env-file, --workdir and --entrypoint are for the command of an"
                            + " IMAGE; name one.");
        }
        if (setup.given() && !container) {
            throw usage(
                    "--read-only, --tmpfs, --shm-size, --add-host and --sysctl are for the command of"
                            + " an IMAGE; name one.");
        }
        if (command.hasEntrypoint() && exec) {
            throw usage(
                    "--exec runs the image's shell and conflicts with --entrypoint; leave"
                            + " one of them out.");
        }
        if (remove && persist) {
            throw usage(
                    "--persist keeps the disk and conflicts with --rm; leave one of them"
                            + " out.");
        }
    }

    /**
     * Returns the overrides of the image's configuration.
     *
     * @param user the value of {@code --user}, or null
     * @param host this host's environment
     * @throws CommandException if a variable or a file of variables is invalid
     */
    ImageOverrides overrides(@Nullable String user, Map<String, String> host) {
        return command.applyTo(ImageOverrides.NONE, user, host);
    }

    /**
     * Returns the setup of the container.
     *
     * @throws CommandException if an option is invalid
     */
    ContainerSetup setup(boolean init) {
        return setup.setup(init);
    }
}
