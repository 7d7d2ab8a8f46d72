package io.queztl.api.spec;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** What a VM boots. */
public sealed interface Guest {
    /** Whether it runs one command and tells its status. */
    default boolean commanded() {
        return false;
    }

    /** Whether Queztl starts it up, and so has a say in what is mounted where. */
    default boolean ours() {
        return true;
    }

    /** Whether the kernel is known to have the driver that a command's pipes need. */
    default boolean knownKernel() {
        return true;
    }

    /**
     * How a Linux kernel is started.
     *
     * @param append added to its command line, or null
     * @param unpackInitrd decompress the initrd before the guest starts, rather than in it
     * @param verbose show the messages of Debian's kernel
     * @param cold boot it, even where an earlier run has kept a guest that has booted
     * @param kernel which of the user's kernels, {@code stock} for Debian's; null for the one that
     *     {@code queztl kernel use} has named
     */
    record Linux(
            @Nullable String append,
            boolean unpackInitrd,
            boolean verbose,
            boolean cold,
            @Nullable String kernel) {
        /** On the kernel that is chosen. */
        public Linux(@Nullable String append, boolean unpackInitrd, boolean verbose, boolean cold) {
            this(append, unpackInitrd, verbose, cold, null);
        }
    }

    /**
     * Debian's kernel and busybox.
     *
     * @param exec a line for the guest's shell, which ends with it; null for somebody who types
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
        /** Checks that a command has somewhere to be. */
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
     * An OCI image on Debian's kernel: its own command, another one, or all of it.
     *
     * @param image its name, such as {@code alpine:3.20}
     * @param pull when the registry is asked for it
     * @param persist the name of the disk that is kept, or null for one that ends with the run
     * @param init boot its own {@code /sbin/init} instead of a command
     * @param command the words of another command; empty for the image's own
     * @param changes what is wanted otherwise than the image says
     * @param surroundings what the command finds around it
     * @param hostName the guest's name, or null
     * @param publishAll publish the ports that the image names, each at a free one of the host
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
        /** One of which nothing else is said. */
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

        /** The same, of which the registry is asked at another time. */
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

        /** Checks the guest's name, and that an init gets nothing that only a command can have. */
        public Image {
            command = List.copyOf(command);
            FirstBoot.checkHostName(hostName);
            if (init
                    && !(command.isEmpty()
                            && changes.equals(ImageOverrides.NONE)
                            && surroundings.equals(ContainerSetup.NONE))) {
                throw new CommandException(
                        ErrorCode.INVALID_ARGUMENT,
                        "'init' boots all of an image; leave 'command', 'changes' and"
                                + " 'surroundings' out.");
            }
        }

        /** The same with something else around its command. */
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

    /** When the registry is asked for an image. */
    enum Pull {
        ALWAYS,
        /** If it is not here. */
        MISSING,
        NEVER
    }

    /**
     * Debian as a whole, on a disk that is made here.
     *
     * @param firstBoot keys and name
     * @param persist the name of the disk that is kept, or null for one that ends with the run
     */
    record Debian(FirstBoot firstBoot, @Nullable String persist, Linux linux) implements Guest {
        /** Checks keys and name. */
        public Debian {
            firstBoot = firstBoot.checked();
        }
    }

    /**
     * The first disk's own kernel, taken out of its file system.
     *
     * @param cloudInit what the disk's cloud-init is told
     */
    record Disk(CloudInit cloudInit, Linux linux) implements Guest {
        @Override
        public boolean ours() {
            return false;
        }
    }

    /**
     * What firmware finds on a disk.
     *
     * @param firmware {@code seabios}, {@code ovmf} or the file of a ROM
     * @param variables the file that keeps the UEFI variables; null to forget them with the VM
     * @param debug print what the firmware writes to its debug port
     * @param cloudInit what the disk's cloud-init is told
     */
    record Firmware(String firmware, @Nullable Path variables, boolean debug, CloudInit cloudInit)
            implements Guest {
        @Override
        public boolean ours() {
            return false;
        }
    }

    /**
     * Nothing: a VM that goes on from where it was saved.
     *
     * @param snapshot the folder with it
     * @param origin what it had booted
     * @param piped its command has pipes, which the agent carries
     * @param script what the guest's shell does by the agent before it lets anybody else in; null
     *     for nothing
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
}
