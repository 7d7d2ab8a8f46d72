package io.queztl.cli.run;

import static io.queztl.base.CommandException.usage;

import io.queztl.api.spec.CloudInit;
import io.queztl.api.spec.FirstBoot;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.process.ByteText;
import io.queztl.guests.stock.CloudSeed;
import io.queztl.linux.Reasons;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options of {@code queztl run} for a disk with a full system, such as a cloud image. */
final class DiskBootOptions {
    private static final int MAX_USER_DATA = 1 << 20;

    @Option(
            names = "--boot",
            paramLabel = "disk",
            description =
                    "'disk' boots the kernel of the first disk: kernel, initrd and command"
                            + " line are read from its ext4 file system, as its GRUB or loader"
                            + " entries name them")
    private @Nullable String boot;

    @Option(
            names = {"-u", "--user"},
            paramLabel = "NAME",
            description =
                    "the user that runs the command of an IMAGE: a name or number, or"
                            + " USER:GROUP; for a disk, a user that cloud-init creates, with sudo"
                            + " and the keys of --ssh-key")
    private @Nullable String user;

    @Option(
            names = "--run",
            paramLabel = "COMMAND",
            description =
                    "a command that cloud-init runs at the end of the first boot;" + " repeatable")
    private List<String> commands = new ArrayList<>();

    @Option(
            names = "--user-data",
            paramLabel = "FILE",
            description = "user data for cloud-init, instead of --user, --ssh-key and --run")
    private @Nullable Path userData;

    /** For picocli. */
    DiskBootOptions() {}

    /** Whether the disk's own kernel is to be booted. */
    boolean given() {
        return boot != null;
    }

    /** Returns the user for a disk or an image, or null. */
    @Nullable String user() {
        return user;
    }

    /**
     * Checks the options against the others, before anything is fetched.
     *
     * @param kernels whether an option for another kernel is given
     * @param firmware whether firmware boots the disk
     * @param image whether an image makes the disk
     */
    void check(boolean kernels, boolean firmware, boolean image) {
        if (boot != null && !boot.equals("disk")) {
            throw usage("--boot takes 'disk', not '%s'.".formatted(boot));
        }
        if (boot != null && (kernels || firmware || image)) {
            throw usage(
                    "--boot disk takes the kernel from the disk; leave IMAGE, --kernel, --initrd,"
                            + " --firmware and --exec out.");
        }
        if (image) {
            checkImage();
            return;
        }
        boolean cloud = user != null || !commands.isEmpty() || userData != null;
        if (cloud && boot == null && !firmware) {
            throw usage(
                    "--user, --run and --user-data are for cloud-init on a disk that is booted with"
                            + " --boot disk or --firmware.");
        }
        CloudInit.check(user, commands, userData != null);
    }

    private void checkImage() {
        if (!commands.isEmpty() || userData != null) {
            throw usage(
                    "--run and --user-data are for cloud-init on a disk that is booted with --boot"
                            + " disk or --firmware; an IMAGE takes a COMMAND.");
        }
    }

    /**
     * Returns the configuration for cloud-init.
     *
     * @param firstBoot keys and name
     * @throws CommandException if the file of user data cannot be used
     */
    CloudInit cloudInit(FirstBoot firstBoot) {
        return new CloudInit(firstBoot, user, commands, readUserData());
    }

    private @Nullable String readUserData() {
        Path file = userData;
        if (file == null) {
            return null;
        }
        try (InputStream in = Files.newInputStream(file)) {
            byte[] bytes = in.readNBytes(MAX_USER_DATA + 1);
            if (bytes.length > MAX_USER_DATA) {
                throw usage("--user-data: %s has more than 1 MiB.".formatted(file));
            }
            if (!CloudSeed.isUserData(bytes)) {
                throw usage(
                        "--user-data: %s has no header that cloud-init knows, so it would be ignored;"
                                        .formatted(file)
                                + " put '#cloud-config' in its first line.");
            }
            return ByteText.of(bytes);
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "--user-data: %s cannot be read: %s.".formatted(file, Reasons.of(e)),
                    e);
        }
    }
}
