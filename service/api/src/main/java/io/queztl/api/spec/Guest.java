package io.queztl.api.spec;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** What a VM boots. */
public sealed interface Guest {
    /** Whether it runs one command and reports its exit status. */
    default boolean commanded() {
        return false;
    }

    /** Whether Queztl's init starts it, and so controls its mounts. */
    default boolean ours() {
        return true;
    }

    /** Whether the kernel is known to have the driver that a command's pipes need. */
    default boolean knownKernel() {
        return true;
    }

    /** The name of the disk of {@code --persist} that it boots from; null if it has none. */
    default @Nullable String persistentDisk() {
        return switch (this) {
            case Image image -> image.persist();
            case Debian debian -> debian.persist();
            case Distro distro -> distro.persist();
            case Stock _, Kernel _, Disk _, Firmware _, Saved _ -> null;
        };
    }

    /**
     * How a Linux kernel is started.
     *
     * @param append appended to its command line, or null
     * @param unpackInitrd decompress the initrd on the host instead of in the guest
     * @param verbose show the messages of Debian's kernel
     * @param cold boot it even if an earlier run has cached a booted guest
     * @param kernel the name of one of the user's kernels, or {@code stock} for Debian's; null for
     *     the one selected by {@code queztl kernel use}
     */
    record Linux(
            @Nullable String append,
            boolean unpackInitrd,
            boolean verbose,
            boolean cold,
            @Nullable String kernel) {
        /** Uses the selected kernel. */
        public Linux(@Nullable String append, boolean unpackInitrd, boolean verbose, boolean cold) {
            this(append, unpackInitrd, verbose, cold, null);
        }
    }

    /**
     * Debian's kernel and busybox.
     *
     * @param exec a shell line, after which the guest powers off; null for an interactive shell
     */
    record Stock(@Nullable String exec, Linux linux) implements Guest {
        @Override
        public boolean commanded() {
            return exec != null;
        }
    }

    /**
     * Kernel and initial RAM disk from files.
     *
     * @param kernel null for Debian's
     * @param initrd null for none, or with {@code exec} for the stock guest's
     * @param exec a line for the stock guest's shell, or null
     */
    record Kernel(@Nullable Path kernel, @Nullable Path initrd, @Nullable String exec, Linux linux)
            implements Guest {
        /** Checks that a command has the stock initrd to run it. */
        public Kernel {
            if (exec != null && initrd != null) {
                throw new CommandException(
                        ErrorCode.INVALID_ARGUMENT,
                        "--exec needs the stock initrd to carry the command; leave --initrd out.");
            }
        }

        @Override
        public boolean commanded() {
            return exec != null;
        }

        @Override
        public boolean ours() {
            return false;
        }

        @Override
        public boolean knownKernel() {
            return kernel == null;
        }
    }

    /**
     * An OCI image on Debian's kernel, which runs the image's command, another command, or its
     * init.
     *
     * @param image its name, such as {@code alpine:3.20}
     * @param pull when it is pulled from the registry
     * @param persist the name of a persistent disk, or null for one that ends with the run
     * @param init boot its own {@code /sbin/init} instead of a command
     * @param command the arguments that replace the image's command; empty for the image's own
     * @param changes overrides of the image's configuration
     * @param surroundings the environment of the command
     * @param hostName the guest's host name, or null
     * @param publishAll publish each port that the image exposes at a free port of the host
     */
    record Image(
            String image,
            Pull pull,
            @Nullable String persist,
            boolean init,
            List<String> command,
            ImageOverrides changes,
            ContainerSetup surroundings,
            @Nullable String hostName,
            boolean publishAll,
            Linux linux)
            implements Guest {
        /** Returns an image guest with default settings. */
        public static Image of(
                String image, List<String> command, ImageOverrides changes, Linux linux) {
            return new Image(
                    image,
                    Pull.MISSING,
                    null,
                    false,
                    command,
                    changes,
                    ContainerSetup.NONE,
                    null,
                    false,
                    linux);
        }

        /** Returns a copy with another pull policy. */
        public Image pulled(Pull when) {
            return new Image(
                    image,
                    when,
                    persist,
                    init,
                    command,
                    changes,
                    surroundings,
                    hostName,
                    publishAll,
                    linux);
        }

        /** Checks the host name, and that an init has no settings that only apply to a command. */
        public Image {
            command = List.copyOf(command);
            FirstBoot.checkHostName(hostName);
            if (init
                    && !(command.isEmpty()
                            && changes.equals(ImageOverrides.NONE)
                            && surroundings.equals(ContainerSetup.NONE))) {
                throw new CommandException(
                        ErrorCode.INVALID_ARGUMENT,
                        "'init' boots the image's own init; leave 'command', 'changes' and 'surroundings' out.");
            }
        }

        /** Returns a copy with another image name and kernel. */
        public Image from(String otherImage, Linux otherLinux) {
            return new Image(
                    otherImage,
                    pull,
                    persist,
                    init,
                    command,
                    changes,
                    surroundings,
                    hostName,
                    publishAll,
                    otherLinux);
        }

        /** Returns a copy with other overrides. */
        public Image with(ImageOverrides other) {
            return new Image(
                    image,
                    pull,
                    persist,
                    init,
                    command,
                    other,
                    surroundings,
                    hostName,
                    publishAll,
                    linux);
        }

        /** Returns a copy with another container setup. */
        public Image with(ContainerSetup other) {
            return new Image(
                    image,
                    pull,
                    persist,
                    init,
                    command,
                    changes,
                    other,
                    hostName,
                    publishAll,
                    linux);
        }

        @Override
        public boolean commanded() {
            return !init;
        }
    }

    /** When an image is pulled from its registry. */
    enum Pull {
        ALWAYS,
        /** Only if the image store lacks it. */
        MISSING,
        NEVER
    }

    /**
     * A whole Debian system, on a disk that Queztl builds.
     *
     * @param firstBoot SSH keys and host name
     * @param persist the name of a persistent disk, or null for one that ends with the run
     */
    record Debian(FirstBoot firstBoot, @Nullable String persist, Linux linux) implements Guest {
        /** Checks keys and name. */
        public Debian {
            firstBoot = firstBoot.checked();
        }
    }

    /**
     * The official cloud image of a distribution, with its own kernel.
     *
     * @param name as {@code queztl distro ls} lists it
     * @param pull when the image is downloaded
     * @param persist the name of a persistent disk, or null for one that ends with the VM
     */
    record Distro(
            String name, Pull pull, @Nullable String persist, CloudInit cloudInit, Linux linux)
            implements Guest {
        /** The serial number of the seed disk, which the runner writes for each boot. */
        public static final String SEED_SERIAL = "queztl-seed";

        /** Checks that no other kernel is requested. */
        public Distro {
            if (linux.kernel() != null) {
                throw CommandException.usage(
                        "a distribution boots its own kernel; leave 'linux.kernel' out.");
            }
        }
    }

    /**
     * The first disk's own kernel, read from its file system.
     *
     * @param cloudInit the settings for the disk's cloud-init
     */
    record Disk(CloudInit cloudInit, Linux linux) implements Guest {
        @Override
        public boolean ours() {
            return false;
        }
    }

    /**
     * What firmware boots from a disk.
     *
     * @param firmware {@code seabios}, {@code ovmf} or the file of a ROM
     * @param variables the file that stores the UEFI variables; null to discard them with the VM
     * @param debug print what the firmware writes to its debug port
     * @param cloudInit the settings for the disk's cloud-init
     */
    record Firmware(String firmware, @Nullable Path variables, boolean debug, CloudInit cloudInit)
            implements Guest {
        @Override
        public boolean ours() {
            return false;
        }
    }

    /**
     * No boot: the VM resumes from a snapshot.
     *
     * @param snapshot the snapshot's folder
     * @param origin what the saved VM had booted
     * @param piped its command has pipes, which the agent carries
     * @param script shell lines that the agent runs before it accepts other programs; null for none
     */
    record Saved(Path snapshot, Guest origin, boolean piped, @Nullable String script)
            implements Guest {
        @Override
        public boolean commanded() {
            return origin.commanded();
        }

        @Override
        public boolean ours() {
            return origin.ours();
        }

        @Override
        public boolean knownKernel() {
            return origin.knownKernel();
        }
    }

    /** Whether it is an operating system on a disk, which its user administers and reboots. */
    default boolean isWholeSystem() {
        return this instanceof Firmware
                || this instanceof Disk
                || this instanceof Distro
                || this instanceof Debian;
    }
}
