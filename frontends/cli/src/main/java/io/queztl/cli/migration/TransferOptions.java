package io.queztl.cli.migration;

import io.queztl.api.cluster.MigrationOptions;
import io.queztl.api.spec.AcceleratorChoice;
import io.queztl.api.spec.VolumePaths;
import io.queztl.base.CommandException;
import io.queztl.base.process.Durations;
import io.queztl.cli.image.ImageCommand;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options that {@code migrate} and {@code cluster drain} share. */
final class TransferOptions {
    @Option(
            names = "--post-copy",
            description =
                    "resume the guest at the target before all of its memory is there; until it is,"
                            + " the failure of either node ends the VM")
    private boolean postCopy;

    @Option(
            names = "--linger",
            paramLabel = "DURATION",
            description =
                    "how long the source relays open connections to the outside (default: 10m);"
                            + " 0 resets them")
    private @Nullable String linger;

    @Option(
            names = "--bandwidth",
            paramLabel = "BYTES",
            description = "send at most this much per second, such as 50M")
    private @Nullable String bandwidth;

    @Option(
            names = "--shared",
            paramLabel = "FOLDER|VOLUME",
            description =
                    "this folder or volume is the same storage on both nodes, as on NFS, and is"
                            + " not copied; repeatable")
    private List<String> shared = new ArrayList<>();

    @Option(
            names = "--accel",
            paramLabel = "auto|kvm|software",
            description = "what runs the vCPUs at the target (default: as at the source)")
    private @Nullable String accelerator;

    /** Returns whether the user has given any of them. */
    boolean given() {
        return postCopy
                || linger != null
                || bandwidth != null
                || !shared.isEmpty()
                || accelerator != null;
    }

    MigrationOptions options(boolean check) {
        return new MigrationOptions(
                check,
                postCopy,
                linger == null ? MigrationOptions.DEFAULT.lingerSeconds() : seconds(linger),
                bandwidth == null ? 0 : bytes(bandwidth),
                shared.stream().map(TransferOptions::absolute).toList(),
                accelerator == null ? null : AcceleratorChoice.parse(accelerator));
    }

    private static int seconds(String text) {
        Duration time = Durations.parse(text.matches("[0-9]+") ? text + "s" : text);
        if (time == null) {
            throw CommandException.usage(
                    "--linger takes a duration such as 30s or 10m, not '%s'.".formatted(text));
        }
        return Math.clamp(time.plusMillis(999).toSeconds(), 0, Integer.MAX_VALUE);
    }

    private static long bytes(String text) {
        try {
            return ImageCommand.bytes(text);
        } catch (CommandException e) {
            throw CommandException.usage(
                    "--bandwidth takes bytes per second such as 50M, not '%s'.".formatted(text));
        }
    }

    private static String absolute(String text) {
        try {
            return VolumePaths.isName(text)
                    ? text
                    : Path.of(text).toAbsolutePath().normalize().toString();
        } catch (InvalidPathException e) {
            throw CommandException.usage("--shared: '%s' is not a valid path.".formatted(text));
        }
    }
}
