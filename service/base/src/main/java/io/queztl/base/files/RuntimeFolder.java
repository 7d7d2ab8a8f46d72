package io.queztl.base.files;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.linux.AccessRules;
import io.queztl.linux.PrivateFolder;
import io.queztl.linux.Reasons;
import java.io.IOException;
import java.nio.channels.ServerSocketChannel;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The folder that holds a control socket, {@code NAME.sock}, for each of this user's running VMs:
 * {@code $XDG_RUNTIME_DIR/queztl}, or {@code /tmp/queztl-UID}.
 */
public final class RuntimeFolder {
    /** Valid VM names. */
    public static final Pattern NAME = Pattern.compile("[A-Za-z0-9][A-Za-z0-9_.-]{0,62}");

    private static final String SUFFIX = ".sock";
    private static final String LOCK = ".lock";
    private static final String NEXT = ".next";

    /** {@code sun_path} has room for 107 bytes and a NUL. */
    private static final int MAX_PATH = 107;

    private static final int MAX_DEFAULT_NAMES = 10_000;

    /** Connections are accepted at once, but many clients may connect together. */
    private static final int BACKLOG = 50;

    private final PrivateFolder folder;

    private RuntimeFolder(PrivateFolder folder) {
        this.folder = folder;
    }

    /**
     * The folder that the environment names, made if need be.
     *
     * @param home of the node
     * @throws CommandException if it cannot be made or others may use it
     */
    public static RuntimeFolder of(Home home) {
        String xdg = home.environment().getOrDefault("XDG_RUNTIME_DIR", "");
        Path path = null;
        try {
            // The specification says that a relative path is to be ignored.
            path =
                    xdg.startsWith("/") && isUsable(Path.of(xdg))
                            ? Path.of(xdg, "queztl")
                            : Path.of("/tmp", "queztl-" + PrivateFolder.user());
            PrivateFolder own = PrivateFolder.open(path, LOCK);
            if (!home.environment().containsKey(DemoNode.VARIABLE)) {
                return new RuntimeFolder(own);
            }
            path = DemoNode.within(path, DataFolder.ofUser(home), home);
            DataFolder.createPrivate(path);
            return new RuntimeFolder(PrivateFolder.open(path, LOCK));
        } catch (IOException | UnsupportedOperationException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    ("cannot use the control socket folder %s (%s); set XDG_RUNTIME_DIR to a"
                                    + " usable folder.")
                            .formatted(
                                    path == null ? "" : path,
                                    e instanceof IOException io ? Reasons.of(io) : e.getMessage()),
                    e);
        }
    }

    /** Some CI runners and WSL2 name a folder that is missing or another user's, and so does su. */
    private static boolean isUsable(Path parent) throws IOException {
        Path folder = parent.resolve("queztl");
        return Files.exists(folder, LinkOption.NOFOLLOW_LINKS)
                ? PrivateFolder.user()
                        .equals(Files.getAttribute(folder, "unix:uid", LinkOption.NOFOLLOW_LINKS))
                : Files.isDirectory(parent) && Files.isWritable(parent);
    }

    /** Returns the folder's path. */
    public Path path() {
        return folder.path();
    }

    /** Returns the path of a VM's control socket. */
    public Path socket(String name) {
        return path().resolve(name + SUFFIX);
    }

    /** Returns the folder in which clients grant confined runners what a request needs. */
    public Path grants() {
        return path().resolve(".grants");
    }

    /** Lets a confined runner take over, rename and remove the sockets of its VM. */
    public void allow(AccessRules rules, String name) {
        rules.allow(AccessRules.WRITE, path(), LOCK)
                .allow(AccessRules.OWN, path(), name + SUFFIX, name + ".vnc")
                .allow(AccessRules.NEW | AccessRules.LISTEN, path(), "*" + SUFFIX, "*.vnc", NEXT)
                .allow(AccessRules.GRANTS, grants())
                .controlledAt(socket(name))
                .controlledAt(Path.of(NEXT));
    }

    /** A listening socket. */
    public static final class Endpoint {
        private final ServerSocketChannel channel;
        private volatile String name;

        /** Identifies the socket's file, which the target of a migration may replace. */
        private final @Nullable Object file;

        private Endpoint(String name, ServerSocketChannel channel, Path path) {
            file = identity(path);
            this.name = name;
            this.channel = channel;
        }

        /** Returns the VM's name. */
        public String name() {
            return name;
        }

        /** Returns the listening channel. */
        public ServerSocketChannel channel() {
            return channel;
        }
    }

    /**
     * Opens the control socket of a VM.
     *
     * @param name null for the first free one of {@code vm1}, {@code vm2} and so on
     * @throws CommandException if the name is in use or invalid
     */
    public Endpoint listen(@Nullable String name) {
        return listen(name, any -> false);
    }

    /**
     * Like {@link #listen(String)}, but skips reserved names when it chooses one.
     *
     * @param taken whether a name is reserved for another VM
     */
    public Endpoint listen(@Nullable String name, Predicate<String> taken) {
        if (name != null) {
            checkName(name);
        }
        try {
            return folder.locked(() -> {
                if (name != null) {
                    Endpoint endpoint = tryListen(name);
                    if (endpoint == null) {
                        throw new CommandException(
                                ErrorCode.INVALID_ARGUMENT,
                                ("VM '%s' is already running; choose another name or stop it with"
                                                + " 'queztl stop %s'.")
                                        .formatted(name, name));
                    }
                    return endpoint;
                }
                for (int i = 1; i < MAX_DEFAULT_NAMES; i++) {
                    Endpoint endpoint = taken.test("vm" + i) ? null : tryListen("vm" + i);
                    if (endpoint != null) {
                        return endpoint;
                    }
                }
                throw new IOException("too many VMs");
            });
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    ("cannot create a control socket in %s (%s); set XDG_RUNTIME_DIR to a folder"
                                    + " that supports sockets.")
                            .formatted(path(), e.getMessage()),
                    e);
        }
    }

    private void checkName(String name) {
        if (!NAME.matcher(name).matches()) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    ("invalid VM name '%s': use at most 63 letters, digits, '.', '_' and '-',"
                                    + " starting with a letter or digit.")
                            .formatted(name));
        }
        if (socket(name).toString().length() > MAX_PATH) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "the socket path %s is too long; give the VM a shorter name."
                            .formatted(socket(name)));
        }
    }

    private @Nullable Endpoint tryListen(String name) throws IOException {
        Path path = socket(name);
        return isTaken(path) ? null : new Endpoint(name, PrivateFolder.listen(path, BACKLOG), path);
    }

    /**
     * Opens the control socket of a VM that has migrated into this process. It atomically replaces
     * the socket of the VM's previous process, if that is on this node.
     */
    public Endpoint takeOver(String name) throws IOException {
        return folder.locked(() -> {
            Path next = path().resolve(NEXT);
            Files.deleteIfExists(next);
            Endpoint endpoint = new Endpoint(name, PrivateFolder.listen(next, BACKLOG), next);
            Files.move(next, socket(name), StandardCopyOption.ATOMIC_MOVE);
            return endpoint;
        });
    }

    /** Returns whether a running VM has a name. */
    public boolean isInUse(String name) throws IOException {
        return folder.locked(() -> isTaken(socket(name)));
    }

    private static @Nullable Object identity(Path socket) {
        try {
            return Files.readAttributes(socket, BasicFileAttributes.class).fileKey();
        } catch (IOException e) {
            return null;
        }
    }

    /** Whether a process listens on the socket, as opposed to a stale file. */
    private static boolean isTaken(Path path) {
        return Files.exists(path, LinkOption.NOFOLLOW_LINKS) && PrivateFolder.answers(path);
    }

    /**
     * Renames a socket; existing connections stay open.
     *
     * @throws CommandException if the name is in use or invalid
     */
    public void rename(Endpoint endpoint, String name) {
        checkName(name);
        try {
            folder.locked(() -> {
                Path path = socket(name);
                if (isTaken(path)) {
                    throw new CommandException(
                            ErrorCode.CONFLICT,
                            "VM '%s' is already running; choose another name.".formatted(name));
                }
                Files.move(socket(endpoint.name), path, StandardCopyOption.REPLACE_EXISTING);
                endpoint.name = name;
                return endpoint;
            });
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "cannot rename the control socket %s (%s)."
                            .formatted(socket(endpoint.name), e.getMessage()),
                    e);
        }
    }

    /** Closes a socket and removes it. */
    public void close(Endpoint endpoint) {
        try {
            folder.locked(() -> {
                if (endpoint.channel().isOpen()) {
                    // Unlink first: once the socket is closed, another VM may take the name.
                    Path path = socket(endpoint.name());
                    if (Objects.equals(identity(path), endpoint.file)) {
                        Files.deleteIfExists(path);
                    }
                    endpoint.channel().close();
                }
                return endpoint;
            });
        } catch (IOException e) {
            // The file is later detected as stale.
        }
    }

    /** Returns the sorted names of the running VMs, and removes the sockets of killed ones. */
    public List<String> names() throws IOException {
        return folder.locked(() -> {
            List<String> names = new ArrayList<>();
            for (Path socket : folder.sockets(SUFFIX)) {
                if (PrivateFolder.answers(socket)) {
                    String file = String.valueOf(socket.getFileName());
                    names.add(file.substring(0, file.length() - SUFFIX.length()));
                }
            }
            return names;
        });
    }
}
