package io.queztl.images.disk;

import io.queztl.images.disk.CephException.Kind;
import io.queztl.linux.LinuxException;
import io.queztl.linux.RadosClient;
import io.queztl.linux.RbdHandle;
import io.queztl.linux.RbdPool;
import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/**
 * A connection to Ceph whose calls have a time limit. They run one after another on the session's
 * thread, which may stay blocked after its caller has given up; it closes everything once Ceph
 * answers again.
 *
 * <p>Ceph's own limit, {@code rados_osd_op_timeout}, is switched off: librbd carries on after an
 * update of the object map has timed out, and a write that has timed out may still be applied.
 */
final class CephSession implements AutoCloseable {
    static final int EPERM = 1, ENOENT = 2, EACCES = 13, EBUSY = 16, EEXIST = 17, EROFS = 30;
    static final int EIO = 5, ENOTEMPTY = 39, ESHUTDOWN = 108, ETIMEDOUT = 110;

    private static final Map<String, String> OVERRIDES =
            Map.of(
                    // With a cache, a full pool or a broken lock would lose completed writes.
                    "rbd_cache",
                    "false",
                    "rados_osd_op_timeout",
                    "0",
                    "rbd_blocklist_on_break_lock",
                    "true",
                    // With any other value, librbd of Ceph 16 fails to break locks.
                    "rbd_blocklist_expire_seconds",
                    "0",
                    "rbd_move_parent_to_trash_on_remove",
                    "true");

    /** Calls of librbd. */
    interface Step<T extends @Nullable Object> {
        T run() throws IOException;
    }

    /** Calls of librbd without a result. */
    interface Action {
        void run() throws IOException;
    }

    private final RbdName name;
    private final CephSettings settings;
    private final ExecutorService thread =
            Executors.newSingleThreadExecutor(
                    Thread.ofPlatform().daemon().name("queztl-ceph").factory());
    private final Deque<Runnable> closers = new ArrayDeque<>(); // the session's thread only
    private @Nullable RadosClient client; // likewise
    private volatile long deadline;
    private volatile boolean givenUp;

    /** Prepares a session; the first step that needs Ceph connects. */
    CephSession(RbdName name, Map<String, String> environment) throws CephException {
        this.name = name;
        settings = CephSettings.of(name, environment);
    }

    /** How long Ceph may be silent. */
    int seconds() {
        return settings.seconds();
    }

    /**
     * Runs a step on the session's thread.
     *
     * @param verb completes "cannot … NAME" in messages
     */
    <T extends @Nullable Object> T call(String verb, Step<T> step) throws IOException {
        extend(0);
        Future<T> result =
                thread.submit(() -> {
                    givenUp = false;
                    return step.run();
                });
        try {
            while (true) {
                try {
                    return result.get(deadline - System.nanoTime(), TimeUnit.NANOSECONDS);
                } catch (TimeoutException e) {
                    if (deadline - System.nanoTime() <= 0) {
                        giveUp(result);
                        throw failure(verb, ETIMEDOUT);
                    }
                }
            }
        } catch (InterruptedException e) {
            giveUp(result);
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("interrupted while waiting for Ceph");
        } catch (ExecutionException e) {
            switch (e.getCause()) {
                case LinuxException failed -> throw failure(verb, failed.errno());
                case IOException failed -> throw failed;
                case null, default -> throw new IllegalStateException(e.getCause());
            }
        }
    }

    /** Like {@link #call}, without a result. */
    void run(String verb, Action action) throws IOException {
        call(
                verb,
                () -> {
                    action.run();
                    return true;
                });
    }

    private void giveUp(Future<?> step) {
        step.cancel(false);
        givenUp = true;
    }

    /** Ends a step whose caller has given up, before it changes anything more. */
    void checkWanted() throws IOException {
        if (givenUp) {
            throw new InterruptedIOException();
        }
    }

    /** Restarts the time limit of the running step, and adds some seconds to it. */
    void extend(int seconds) {
        deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(settings.seconds() + seconds);
    }

    /** Returns a listener for a long call, whose progress restarts the time limit. */
    IntConsumer progress(IntConsumer percent) {
        return done -> {
            extend(0);
            percent.accept(done);
        };
    }

    /** Returns the connected client; in a step only. */
    RadosClient client() throws CephException {
        if (client == null) {
            RadosClient created;
            try {
                created = new RadosClient(settings.cluster(), settings.user());
            } catch (UnsatisfiedLinkError e) {
                throw other(
                        "RBD disks need librbd of Ceph 16 or later (%s); install the package librbd1"
                                .formatted(e.getMessage()));
            }
            closers.push(created::close);
            configure(created);
            connect(created);
            client = created;
        }
        return client;
    }

    private void configure(RadosClient created) throws CephException {
        boolean found = true;
        try {
            created.readConfiguration(settings.conf());
        } catch (LinuxException e) {
            found = false;
            if (settings.conf() != null || e.errno() != ENOENT) {
                throw other(
                        "cannot read Ceph's configuration %s: %s"
                                .formatted(
                                        settings.conf() == null ? "file" : settings.conf(),
                                        e.errno() == ENOENT
                                                ? "it does not exist"
                                                : "it is unreadable or malformed"));
            }
        }
        try {
            created.parseArguments(settings.arguments());
        } catch (LinuxException e) {
            throw other("Ceph does not accept the options in CEPH_ARGS");
        }
        if (!found && created.get("mon_host").isEmpty()) {
            throw other(
                    "found no configuration of Ceph; create /etc/ceph/%s.conf, or set CEPH_CONF"
                            .formatted(settings.cluster()));
        }
        OVERRIDES.forEach(created::set);
        created.set("client_mount_timeout", Integer.toString(Math.max(1, settings.seconds() / 2)));
    }

    private void connect(RadosClient created) throws CephException {
        try {
            created.connect();
        } catch (LinuxException e) {
            if (e.errno() == EIO && hasNewKey(created.get("keyring"))) {
                throw other(
                        "this librbd cannot read the key of type aes256k in the keyring %s; install a librbd that can, such as Ceph 20.2.4's, or use a key of type aes"
                                .formatted(created.get("keyring")));
            }
            String monitors = created.get("mon_host");
            throw switch (e.errno()) {
                case EPERM, EACCES ->
                        other(
                                "Ceph refused the key of %s; check the user and the keyring %s"
                                        .formatted(settings.user(), created.get("keyring")));
                case ETIMEDOUT ->
                        new CephException(
                                Kind.UNREACHABLE,
                                "no monitor of Ceph answers at %s; check 'ceph status' and the network"
                                        .formatted(monitors));
                default ->
                        other(
                                monitors.isEmpty()
                                        ? "Ceph's configuration names no monitor; set mon_host in it"
                                        : "cannot connect to Ceph as %s: %s; check mon_host (%s), and that the keyring %s has a valid key of that user"
                                                .formatted(
                                                        settings.user(),
                                                        e.getMessage(),
                                                        monitors,
                                                        created.get("keyring")));
            };
        }
    }

    /**
     * A key starts with its type, and 2 is "Ag" in Base64. Ceph reads the first keyring that
     * exists.
     */
    private static boolean hasNewKey(String keyrings) {
        for (String file : keyrings.split("[,; ]+", -1)) {
            try (InputStream in = Files.newInputStream(Path.of(file))) {
                return new String(in.readNBytes(1 << 16), StandardCharsets.ISO_8859_1)
                        .lines()
                        .anyMatch(line -> line.matches("\\s*key\\s*=\\s*Ag.*"));
            } catch (IOException | InvalidPathException e) {
                // Ceph has skipped it, too.
            }
        }
        return false;
    }

    /** Opens the pool of a name until the session ends; in a step only. */
    RbdPool pool(RbdName of) throws IOException {
        RadosClient connected = client();
        try {
            RbdPool pool = connected.pool(of.pool(), of.namespace());
            closers.push(pool::close);
            checkWanted();
            return pool;
        } catch (LinuxException e) {
            if (e.errno() == ENOENT) {
                throw other(
                        "Ceph has no pool '%s'; 'ceph osd pool ls' lists its pools"
                                .formatted(of.pool()));
            }
            throw e;
        }
    }

    /** Opens an image or snapshot until the session ends; in a step only. */
    RbdHandle open(RbdName image, boolean readOnly) throws IOException {
        RbdHandle handle = pool(image).open(image.image(), image.snapshot(), readOnly);
        closers.push(handle::close);
        checkWanted();
        return handle;
    }

    /** Words an errno of librbd. */
    IOException failure(String verb, int errno) {
        String start = "cannot %s rbd:%s: ".formatted(verb, name.path());
        return switch (errno) {
            case LinuxException.ENOSPC, LinuxException.EDQUOT ->
                    new NoRoomException(
                            start + "the Ceph pool '%s' is full".formatted(name.pool()),
                            errno == LinuxException.EDQUOT
                                    ? "raise the pool's quota or make room in it"
                                    : "make room in Ceph");
            case ENOENT -> new CephException(Kind.NOT_FOUND, start + "it does not exist");
            case EEXIST -> new CephException(Kind.EXISTS, start + "that name is taken");
            case EBUSY, EROFS ->
                    new CephException(
                            Kind.IN_USE,
                            start + "it is in use or protected; 'rbd status' lists its clients");
            case ENOTEMPTY -> new CephException(Kind.IN_USE, start + "it has snapshots");
            case EPERM, EACCES ->
                    other(
                            start
                                    + "Ceph does not permit it to %s; check 'ceph auth get %<s'"
                                            .formatted(settings.user()));
            case ESHUTDOWN ->
                    new CephException(Kind.FENCED, start + "Ceph has blocklisted this client");
            case ETIMEDOUT ->
                    new CephException(
                            Kind.UNREACHABLE,
                            start
                                    + "Ceph has not answered for %d s; check 'ceph status'"
                                            .formatted(seconds()));
            default -> other(start + "librbd reports errno " + errno);
        };
    }

    private static CephException other(String message) {
        return new CephException(Kind.OTHER, message);
    }

    /** Makes {@link #close} return at once, since Ceph is known to be silent. */
    void abandon() {
        givenUp = true;
    }

    /** Closes what the steps have opened, now or when Ceph answers again. */
    @Override
    public void close() {
        if (thread.isShutdown()) {
            return;
        }
        thread.execute(() -> closers.forEach(Runnable::run));
        thread.shutdown();
        try {
            boolean _ =
                    givenUp || thread.awaitTermination(Math.min(10, seconds()), TimeUnit.SECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
