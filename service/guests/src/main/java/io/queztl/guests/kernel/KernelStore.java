package io.queztl.guests.kernel;

import io.queztl.api.spec.Digest;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.FolderWriter;
import io.queztl.base.files.Home;
import io.queztl.base.files.LockFile;
import io.queztl.base.files.WorkFolder;
import io.queztl.base.json.FormatVersion;
import io.queztl.guests.stock.StockModules;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.LinuxException;
import io.queztl.linux.Names;
import io.queztl.linux.Reasons;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The user's kernels, one folder each in {@code $XDG_DATA_HOME/queztl/kernels}, and the default
 * kernel for guests that do not have their own.
 */
public final class KernelStore {
    /** The name of Debian's stock kernel, which is not in the store. */
    public static final String STOCK = "stock";

    private static final String NAME = "[A-Za-z0-9][A-Za-z0-9_.-]{0,63}";
    private static final String WORK = ".new-";

    /** The file that names the default kernel. */
    private static final String CHOSEN = ".chosen";

    private final Path root;

    private KernelStore(Path root) {
        this.root = root;
    }

    /** Opens the store in the user's data folder. */
    public static KernelStore of(Home home) {
        return new KernelStore(DataFolder.of(home).resolve("kernels"));
    }

    /**
     * Validates a kernel name.
     *
     * @throws CommandException if it is invalid
     */
    static void checkName(String name) {
        if (!name.matches(NAME) || name.equals(STOCK)) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    ("invalid kernel name '%s': use at most 64 letters, digits, '.', '_' and '-',"
                                    + " starting with a letter or digit; 'stock' is reserved.")
                            .formatted(name));
        }
    }

    /** Whether the name is that of a stored kernel or of the stock kernel. */
    public boolean knows(String name) {
        return name.equals(STOCK)
                || name.matches(NAME) && OwnKernel.read(root.resolve(name)) != null;
    }

    /** All kernels by name. */
    public List<OwnKernel> all() {
        if (!Files.isDirectory(root)) {
            return List.of();
        }
        try (Stream<Path> folders = Files.list(root)) {
            return folders.filter(folder -> folder.getFileName().toString().matches(NAME))
                    .sorted()
                    .map(OwnKernel::read)
                    .filter(Objects::nonNull)
                    .toList();
        } catch (IOException e) {
            throw failed("cannot read the kernel folder %s".formatted(root), e);
        }
    }

    /** The names of kernels whose files are missing or cannot be read. */
    public List<String> damaged() {
        String[] names = root.toFile().list();
        return names == null
                ? List.of()
                : Stream.of(names)
                        .filter(name ->
                                name.matches(NAME)
                                        && OwnKernel.read(root.resolve(name)) == null
                                        && Files.exists(root.resolve(name)))
                        .sorted()
                        .toList();
    }

    /**
     * Returns a kernel.
     *
     * @throws CommandException if it does not exist or is damaged
     */
    public OwnKernel get(String name) {
        OwnKernel found = name.matches(NAME) ? OwnKernel.read(root.resolve(name)) : null;
        if (found == null && damaged().contains(name)) {
            if (FormatVersion.refusal(OwnKernel.metadata(root.resolve(name)))
                    instanceof String refusal) {
                throw new CommandException(
                        ErrorCode.BAD_KERNEL, "kernel '%s' %s.".formatted(name, refusal));
            }
            throw new CommandException(
                    ErrorCode.BAD_KERNEL,
                    ("kernel '%s' is damaged; build it again, or delete it with 'queztl kernel rm"
                                    + " %s'.")
                            .formatted(name, name));
        }
        if (found == null) {
            throw new CommandException(
                    ErrorCode.BAD_KERNEL,
                    "kernel '%s' not found; 'queztl kernel ls' lists the available kernels."
                            .formatted(name));
        }
        return found;
    }

    /** Returns the name of the default kernel. */
    public String chosen() {
        try {
            String name = Files.readString(root.resolve(CHOSEN)).strip();
            return name.isEmpty() ? STOCK : name;
        } catch (IOException e) {
            return STOCK;
        }
    }

    /**
     * Returns the kernel that a guest boots.
     *
     * @param requested a name, or null for the default kernel
     * @return null for the stock kernel
     * @throws CommandException if it does not exist
     */
    public @Nullable OwnKernel find(@Nullable String requested) {
        String name = requested == null ? chosen() : requested;
        if (name.equals(STOCK)) {
            return null;
        }
        if (requested == null && !knows(name) && !damaged().contains(name)) {
            throw new CommandException(
                    ErrorCode.BAD_KERNEL,
                    "the default kernel '%s' no longer exists; run 'queztl kernel use stock' to"
                                    .formatted(name)
                            + " boot Debian's kernel.");
        }
        return get(name);
    }

    /** Sets the default kernel. */
    public void choose(String name) {
        if (!name.equals(STOCK)) {
            get(name);
        }
        try {
            DurableFiles.write(DataFolder.createPrivate(root).resolve(CHOSEN), name + "\n");

        } catch (IOException e) {
            throw failed("cannot save the default kernel in " + root, e);
        }
    }

    /**
     * Deletes a kernel. If it was the default, the stock kernel becomes the default again.
     *
     * @throws CommandException if it does not exist or cannot be deleted
     */
    public void remove(String name) {
        Path folder = damaged().contains(name) ? root.resolve(name) : get(name).folder();
        if (chosen().equals(name)) {
            choose(STOCK);
        }
        try {
            Path trash = WorkFolder.make(root, WORK);
            try {
                DurableFiles.move(folder, trash.resolve(name));
            } finally {
                FileTrees.deleteQuietly(trash);
            }
        } catch (IOException e) {
            throw failed("cannot delete kernel '%s'".formatted(name), e);
        }
    }

    /**
     * Imports a kernel that was compiled elsewhere; all its drivers must be built in.
     *
     * @param file a vmlinux or a bzImage; its file name becomes the kernel's name
     * @throws CommandException if it is not a kernel
     */
    public OwnKernel add(Path file) {
        return add(String.valueOf(file.getFileName()), file, null);
    }

    /**
     * Imports a kernel under a name that follows from its content, unless that has been done.
     *
     * @param modules the tree of its modules; null if all drivers are built in
     */
    public OwnKernel addOnce(Path file, @Nullable Path modules) {
        try (LockFile _ = LockFile.exclusive(DataFolder.createPrivate(root).resolve(".import"))) {
            MessageDigest sum = Digest.start();
            sum.update(String.valueOf(modules).getBytes(StandardCharsets.UTF_8));
            if (modules != null) {
                sum.update(StockModules.fingerprint(modules).getBytes(StandardCharsets.UTF_8));
            }
            String name = "file-" + Digest.shown(Digest.ofFile(file, sum));
            return knows(name) ? get(name) : add(name, file, modules);
        } catch (IOException e) {
            throw failed("cannot import the kernel " + file, e);
        }
    }

    private OwnKernel add(String name, Path file, @Nullable Path modules) {
        if (!isKernel(file)) {
            throw new CommandException(
                    ErrorCode.BAD_KERNEL,
                    "%s is not a Linux kernel; name a vmlinux or a bzImage.".formatted(file));
        }
        return put(
                name,
                "",
                "",
                folder -> {
                    Files.copy(file, folder.resolve(OwnKernel.KERNEL));
                    if (modules == null) {
                        StockModules.allBuiltIn(folder, null);
                    } else {
                        StockModules.copy(modules, folder);
                    }
                });
    }

    /**
     * Accepts an ELF file, or a boot sector with Linux's magic number (Linux documentation,
     * x86/boot.rst).
     */
    private static boolean isKernel(Path file) {
        try (InputStream in = Files.newInputStream(file)) {
            String start = new String(in.readNBytes(0x206), StandardCharsets.ISO_8859_1);
            return start.startsWith("\u007fELF") || start.startsWith("HdrS", 0x202);
        } catch (IOException e) {
            throw failed("cannot read %s".formatted(file), e);
        }
    }

    /**
     * Stores a kernel atomically, replacing one of the same name.
     *
     * @param release see {@link OwnKernel}
     * @param made see {@link OwnKernel}
     */
    OwnKernel put(String name, String release, String made, FolderWriter files) {
        return put(
                name,
                folder -> {
                    files.write(folder);
                    new OwnKernel(name, folder, release, made).write();
                });
    }

    /** Stores a kernel whose files include its metadata, such as one of another node. */
    public OwnKernel put(String name, FolderWriter files) {
        checkName(name);
        try {
            Path folder = WorkFolder.make(DataFolder.createPrivate(root), WORK);
            try {
                Path part = Files.createDirectory(folder.resolve(name));
                files.write(part);
                Path target = root.resolve(name);
                if (Files.exists(target)) {
                    DurableFiles.syncTree(part);
                    Names.exchange(part.toString(), target.toString());
                    DurableFiles.syncFolder(root);
                } else {
                    DurableFiles.publish(part, target);
                }
                return get(name);
            } finally {
                FileTrees.deleteQuietly(folder);
            }
        } catch (IOException | LinuxException e) {
            throw failed("cannot store the kernel in " + root, e);
        }
    }

    private static CommandException failed(String what, Exception e) {
        String why =
                e instanceof NoSuchFileException missing
                        ? missing.getFile() + " is missing"
                        : e instanceof IOException io
                                ? Reasons.of(io)
                                : String.valueOf(e.getMessage());
        return new CommandException(
                ErrorCode.HOST_FAILURE,
                "%s (%s); check the free space and permissions.".formatted(what, why),
                e);
    }
}
