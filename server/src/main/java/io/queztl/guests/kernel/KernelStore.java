package io.queztl.guests.kernel;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.Home;
import io.queztl.base.files.WorkFolder;
import io.queztl.guests.stock.StockModules;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.LinuxException;
import io.queztl.linux.Names;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The user's kernels, each a folder with its name: {@code $XDG_DATA_HOME/queztl/kernels/NAME}; and
 * which of them guests boot that bring none.
 */
public final class KernelStore {
    /** Debian's own kernel, which is no kernel of the store. */
    public static final String STOCK = "stock";

    private static final String NAME = "[A-Za-z0-9][A-Za-z0-9_.-]{0,63}";
    private static final String WORK = ".new-";

    /** A file with the name of the chosen one. */
    private static final String CHOSEN = ".chosen";

    private final Path root;

    private KernelStore(Path root) {
        this.root = root;
    }

    /** The one of the user of this environment. */
    public static KernelStore of(Home home) {
        return new KernelStore(DataFolder.of(home).resolve("kernels"));
    }

    /**
     * Checks a name.
     *
     * @throws CommandException if it is none that a kernel can have
     */
    static void checkName(String name) {
        if (!name.matches(NAME) || name.equals(STOCK)) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "'%s' is no name for a kernel; letters, digits, and . _ - inside make one."
                            .formatted(name));
        }
    }

    /** Whether there is a kernel of this name, or it is that of Debian's own. */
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
            throw failed("the folder of kernels %s cannot be read".formatted(root), e);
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
     * A kernel.
     *
     * @throws CommandException if there is none of that name
     */
    public OwnKernel get(String name) {
        OwnKernel found = name.matches(NAME) ? OwnKernel.read(root.resolve(name)) : null;
        if (found == null && damaged().contains(name)) {
            throw new CommandException(
                    ErrorCode.BAD_KERNEL,
                    "the kernel '%s' is damaged; build it again, or delete it with 'queztl kernel rm %s'."
                            .formatted(name, name));
        }
        if (found == null) {
            throw new CommandException(
                    ErrorCode.BAD_KERNEL,
                    "there is no kernel '%s'; 'queztl kernel ls' lists those that are."
                            .formatted(name));
        }
        return found;
    }

    /** The name of what guests boot that bring no kernel. */
    public String chosen() {
        try {
            String name = Files.readString(root.resolve(CHOSEN)).strip();
            return name.isEmpty() ? STOCK : name;
        } catch (IOException e) {
            return STOCK;
        }
    }

    /**
     * What a guest boots.
     *
     * @param wanted a name, or null for the chosen one
     * @return null for Debian's own
     * @throws CommandException if there is none of that name
     */
    public @Nullable OwnKernel find(@Nullable String wanted) {
        String name = wanted == null ? chosen() : wanted;
        if (name.equals(STOCK)) {
            return null;
        }
        if (wanted == null && !knows(name)) {
            throw new CommandException(
                    ErrorCode.BAD_KERNEL,
                    "the kernel '%s', which guests are to boot, is gone; 'queztl kernel use stock' has"
                                    .formatted(name)
                            + " them boot Debian's own.");
        }
        return get(name);
    }

    /** Has guests boot this one that bring none. */
    public void choose(String name) {
        if (!name.equals(STOCK)) {
            get(name);
        }
        try {
            DurableFiles.write(DurableFiles.createFolders(root).resolve(CHOSEN), name + "\n");

        } catch (IOException e) {
            throw failed("the choice cannot be written to " + root, e);
        }
    }

    /**
     * Deletes a kernel. If it was the chosen one, guests boot Debian's own again.
     *
     * @throws CommandException if there is none of that name, or it cannot be deleted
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
                CacheFolder.delete(trash);
            }
        } catch (IOException e) {
            throw failed("the kernel '%s' cannot be deleted".formatted(name), e);
        }
    }

    /**
     * Copies a kernel that was compiled elsewhere, and has all drivers built in.
     *
     * @param file a vmlinux or a bzImage; its name becomes that of the kernel
     * @throws CommandException if it is none
     */
    public OwnKernel add(Path file) {
        String name = String.valueOf(file.getFileName());
        if (!isKernel(file)) {
            throw new CommandException(
                    ErrorCode.BAD_KERNEL,
                    "%s is no Linux kernel; name a vmlinux or a bzImage.".formatted(file));
        }
        return put(
                name,
                "",
                "",
                folder -> {
                    Files.copy(file, folder.resolve(OwnKernel.KERNEL));
                    StockModules.allBuiltIn(folder, null);
                });
    }

    /** An ELF file, or a boot sector with Linux's mark (Linux documentation, x86/boot.rst). */
    private static boolean isKernel(Path file) {
        try (InputStream in = Files.newInputStream(file)) {
            String start = new String(in.readNBytes(0x206), StandardCharsets.ISO_8859_1);
            return start.startsWith("\u007fELF") || start.startsWith("HdrS", 0x202);
        } catch (IOException e) {
            throw failed("%s cannot be read".formatted(file), e);
        }
    }

    /** Fills the folder of a kernel. */
    @FunctionalInterface
    interface Work {
        /** Does it; the folder is empty. */
        void fill(Path folder) throws IOException;
    }

    /**
     * Puts a kernel into the store, as a whole or not at all; one of the same name goes.
     *
     * @param release as {@link OwnKernel} has it
     * @param made as {@link OwnKernel} has it
     */
    OwnKernel put(String name, String release, String made, Work work) {
        checkName(name);
        try {
            Path folder = WorkFolder.make(DurableFiles.createFolders(root), WORK);
            try {
                Path part = Files.createDirectory(folder.resolve(name));
                work.fill(part);
                new OwnKernel(name, part, release, made).write();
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
                CacheFolder.delete(folder);
            }
        } catch (IOException | LinuxException e) {
            throw failed("the kernel cannot be kept in " + root, e);
        }
    }

    private static CommandException failed(String what, Exception e) {
        String why =
                e instanceof NoSuchFileException missing
                        ? missing.getFile() + " is missing"
                        : e instanceof IOException io
                                ? CacheFolder.reason(io)
                                : String.valueOf(e.getMessage());
        return new CommandException(
                ErrorCode.HOST_FAILURE,
                "%s (%s); see whether there is room, and whose it is.".formatted(what, why),
                e);
    }
}
