package io.queztl.cli.run;

import static io.queztl.base.CommandException.usage;

import io.queztl.api.spec.ContainerSetup;
import io.queztl.api.spec.ImageOverrides;
import io.queztl.base.CommandException;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The options of {@code queztl run IMAGE} that are those of {@code docker run}. */
final class ContainerOptions {
    @Mixin private EnvironmentOptions variables = new EnvironmentOptions();

    @Mixin private ContainerSetupOptions surroundings = new ContainerSetupOptions();

    @Option(
            names = {"-w", "--workdir"},
            paramLabel = "PATH",
            description = "the folder that the command starts in")
    private @Nullable String workingFolder;

    @Option(
            names = "--entrypoint",
            paramLabel = "PROGRAM",
            description =
                    "what runs in place of the image's entry point; the COMMAND is its arguments")
    private @Nullable String entrypoint;

    @Option(
            names = "--rm",
            description =
                    "with -d, leave nothing of the VM when it has ended; else nothing is left"
                            + " anyway, unless there is --persist")
    private boolean remove;

    /** For picocli. */
    ContainerOptions() {}

    /** Whether the VM is to be gone when it has ended. */
    boolean removes() {
        return remove;
    }

    /**
     * Refuses what makes no sense.
     *
     * @param container whether a command of an image is run
     * @param persist whether its disk is kept
     * @param exec whether a shell runs in place of the image's own programs
     */
    void check(boolean container, boolean persist, boolean exec) {
        boolean any = variables.asked() || workingFolder != null || entrypoint != null;
        if (any && !container) {
            throw usage(
                    "--env, --env-file, --workdir and --entrypoint are for the command of an"
                            + " IMAGE; name one.");
        }
        if (surroundings.asked() && !container) {
            throw usage(
                    "--read-only, --tmpfs, --shm-size, --add-host and --sysctl are for the command of"
                            + " an IMAGE; name one.");
        }
        if (entrypoint != null && exec) {
            throw usage("--exec runs the image's shell; leave it or --entrypoint out.");
        }
        if (remove && persist) {
            throw usage("--persist keeps the disk, and --rm would not; leave one of them out.");
        }
    }

    /**
     * What they ask for.
     *
     * @param user the one of {@code --user}, or null
     * @param host this host's environment
     * @throws CommandException if a variable or a file of them is none
     */
    ImageOverrides changes(@Nullable String user, Map<String, String> host) {
        Map<String, Optional<String>> environment = variables.read(host);
        return new ImageOverrides(environment, workingFolder, user, entrypoint);
    }

    /**
     * What the command finds around it.
     *
     * @throws CommandException if an option is written differently
     */
    ContainerSetup surroundings() {
        return surroundings.surroundings();
    }
}
