package io.queztl.base.files;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.devices.host.PrivateFolder;
import java.io.IOException;
import java.nio.channels.ServerSocketChannel;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The folder with the control sockets of this user's running VMs, {@code NAME.sock} each: {@code
 * $XDG_RUNTIME_DIR/queztl}, or {@code /tmp/queztl-UID}.
 */
public final class RuntimeFolder {
    /** What a VM may be called. */
    public static final Pattern NAME = Pattern.compile("[A-Za-z0-9][A-Za-z0-9_.-]{0,62}");

    private static final String SUFFIX = ".sock";
    private static final String LOCK = ".lock";

    /** {@code sun_path} has room for 107 bytes and a NUL. */
    private static final int MAX_PATH = 107;

    private static final int MAX_DEFAULT_NAMES = 10_000;

    /** Who asks is answered at once, but many may ask. */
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
                    xdg.startsWith("/")
                            ? Path.of(xdg, "queztl")
                            : Path.of("/tmp", "queztl-" + PrivateFolder.user());
            return new RuntimeFolder(PrivateFolder.open(path, LOCK));
        } catch (IOException | UnsupportedOperationException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    ("the folder %s for control sockets cannot be used (%s); set XDG_RUNTIME_DIR"
                                    + " to one that can.")
                            .formatted(path == null ? "" : path, e.getMessage()),
                    e);
        }
    }

    /** Where it is. */
    public Path path() {
        return folder.path();
    }

    /** The socket of a VM. */
    public Path socket(String name) {
        return path().resolve(name + SUFFIX);
    }

    /** A listening socket. */
    public static final class Endpoint {
        private final ServerSocketChannel channel;
        private volatile String name;

        private Endpoint(String name, ServerSocketChannel channel) {
            this.name = name;
            this.channel = channel;
        }

        /** What the VM is called. */
        public String name() {
            return name;
        }

        /** Listens. */
        public ServerSocketChannel channel() {
            return channel;
        }
    }

    /**
     * Listens under a name.
     *
     * @param name null for one that nobody has: {@code vm1}, {@code vm2} and so on
     * @throws CommandException if the name is taken or makes no name
     */
    public Endpoint listen(@Nullable String name) {
        return listen(name, any -> false);
    }

    /**
     * The same.
     *
     * @param taken whether somebody else is to have a name, if any will do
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
                                ("a VM called '%s' is running already; choose another name or"
                                                + " end it with 'queztl stop %s'.")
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
                    "the control socket in %s cannot be made (%s); set XDG_RUNTIME_DIR to a folder that can have it."
                            .formatted(path(), e.getMessage()),
                    e);
        }
    }

    private void checkName(String name) {
        if (!NAME.matcher(name).matches()) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    ("'%s' is no name for a VM: letters, digits, '.', '_' and '-', at most 63,"
                                    + " a letter or digit first.")
                            .formatted(name));
        }
        if (socket(name).toString().length() > MAX_PATH) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "the socket %s has too long a path; give the VM a shorter name."
                            .formatted(socket(name)));
        }
    }

    private @Nullable Endpoint tryListen(String name) throws IOException {
        Path path = socket(name);
        return isTaken(path) ? null : new Endpoint(name, PrivateFolder.listen(path, BACKLOG));
    }

    /** Whether somebody listens there, and has not only left a socket behind. */
    private static boolean isTaken(Path path) {
        return Files.exists(path, LinkOption.NOFOLLOW_LINKS) && PrivateFolder.answers(path);
    }

    /**
     * Gives a socket another name; who is connected stays so.
     *
     * @throws CommandException if the name is taken or makes no name
     */
    public void rename(Endpoint endpoint, String name) {
        checkName(name);
        try {
            folder.locked(() -> {
                Path path = socket(name);
                if (isTaken(path)) {
                    throw new CommandException(
                            ErrorCode.CONFLICT,
                            "a VM called '%s' is running already; choose another name."
                                    .formatted(name));
                }
                Files.move(socket(endpoint.name), path, StandardCopyOption.REPLACE_EXISTING);
                endpoint.name = name;
                return endpoint;
            });
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "the control socket %s cannot be renamed (%s)."
                            .formatted(socket(endpoint.name), e.getMessage()),
                    e);
        }
    }

    /** Closes a socket and removes it. */
    public void close(Endpoint endpoint) {
        try {
            folder.locked(() -> {
                if (endpoint.channel().isOpen()) {
                    // First the name: later it might be another's.
                    Files.deleteIfExists(socket(endpoint.name()));
                    endpoint.channel().close();
                }
                return endpoint;
            });
        } catch (IOException e) {
            // It is recognized as left behind.
        }
    }

    /** The names of the VMs that run, sorted; what killed ones have left is removed. */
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
