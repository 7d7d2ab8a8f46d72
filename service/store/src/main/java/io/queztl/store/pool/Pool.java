package io.queztl.store.pool;

import io.queztl.api.LaunchRequest;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.ImageReference;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.Home;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.base.process.QueztlProgram;
import io.queztl.linux.OwnProcess;
import io.queztl.linux.PrivateFolder;
import io.queztl.linux.Reasons;
import io.queztl.vmm.config.ShareConfig;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.stream.Stream;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * A pool of background workers that wait for a client to run a VM. Each worker holds either a
 * pre-booted VM of one image, or only a warm JVM for any VM. A pool is a folder next to the control
 * sockets, named after its {@link PoolKey}. It holds the VM's description, the requested size, and
 * for each worker an empty file named after its pid, plus a socket once the worker is ready.
 */
public final class Pool {
    /** The maximum size of a pool. */
    public static final int MOST = 100;

    /** The first reply of a worker that runs the requested VM. */
    public static final byte ACCEPTED = 1;

    /** The reply of a worker that does not. */
    public static final byte REJECTED = 0;

    /** The delay keeps a short run from competing for CPUs with the start of its replacement. */
    private static final String SUCCESSOR = "read -r _ && sleep 1 && exec \"$@\" </dev/null";

    private static final String SPEC = "vm.json";
    private static final String WANTED = "wanted";
    private static final String PROTOCOL = "protocol";
    private static final String LOG = "log";
    private static final String SOCKET = ".sock";
    private static final String LOCK = ".lock";

    private static final String ERROR_PREFIX = "queztl: ";

    private final Home home;
    private final Path folder;
    private final PrivateFolder all;

    private Pool(Home home, Path folder, PrivateFolder all) {
        this.home = home;
        this.folder = folder;
        this.all = all;
    }

    private static Path root(Home home) {
        return RuntimeFolder.of(home).path().resolve("pools");
    }

    /** Whether any pool exists. */
    public static boolean any(Home home) {
        try {
            String[] names = root(home).toFile().list();
            return names != null && List.of(names).stream().anyMatch(name -> !name.equals(LOCK));
        } catch (CommandException e) {
            return false;
        }
    }

    /** Whether a pool of pre-booted VMs exists that can run this VM. */
    public static boolean exists(Home home, VmSpec vm) {
        return any(home)
                && PoolKey.kind(home, vm) instanceof String kind
                && Files.isDirectory(root(home).resolve(name(kind)));
    }

    private static PrivateFolder open(Path root) {
        try {
            return PrivateFolder.open(root, LOCK);
        } catch (IOException e) {
            throw failed(root, e);
        }
    }

    private static CommandException failed(Path path, IOException e) {
        return new CommandException(
                ErrorCode.HOST_FAILURE,
                "cannot use the pools in %s: %s; set XDG_RUNTIME_DIR to another folder."
                        .formatted(path, Reasons.of(e)),
                e);
    }

    // ---- for clients

    private static String name(String kind) {
        CRC32C sum = new CRC32C();
        sum.update(kind.getBytes(StandardCharsets.UTF_8));
        return Long.toHexString(sum.getValue());
    }

    /**
     * Creates or resizes a pool, and returns when that many workers are ready. The VM's image must
     * be stored already.
     *
     * @param progress receives a line for each slow step
     * @throws CommandException if a worker fails to start
     */
    public static void keep(Home home, VmSpec vm, int wanted, Consumer<String> progress)
            throws IOException, InterruptedException {
        progress.accept(
                wanted == 1 ? "starting a process" : "starting %d processes".formatted(wanted));
        Path root = root(home);
        PrivateFolder all = open(root);
        String kind = PoolKey.kind(home, vm);
        Path folder = root.resolve(name(kind == null ? PoolKey.any(home) : kind));
        Pool pool = new Pool(home, folder, all);
        all.locked(() -> {
            Files.createDirectories(folder);
            Files.writeString(folder.resolve(SPEC), VmSpecJson.write(vm, home));
            Files.writeString(folder.resolve(WANTED), String.valueOf(wanted));
            Files.deleteIfExists(folder.resolve(LOG));
            return folder;
        });
        pool.fill();
        pool.await(wanted);
    }

    private void await(int wanted) throws IOException, InterruptedException {
        while (true) {
            State now = state();
            if (now == null || now.ready >= wanted) {
                return;
            }
            if (now.processes < wanted) {
                throw new CommandException(
                        ErrorCode.HOST_FAILURE, "the pool has too few processes: " + why());
            }
            Thread.sleep(100);
        }
    }

    private String why() throws IOException {
        String last = "a process exited without an error message.";
        String log = Files.readString(folder.resolve(LOG), StandardCharsets.ISO_8859_1);
        for (String line : log.lines().toList()) {
            last = line.startsWith(ERROR_PREFIX) ? line.substring(ERROR_PREFIX.length()) : last;
        }
        return last;
    }

    /**
     * The state of a pool.
     *
     * @param vm the description of its VMs
     * @param wanted the requested number of workers
     * @param processes the number of running workers
     * @param ready how many of them are ready
     */
    public record State(VmSpec vm, int wanted, int processes, int ready) {
        /** The image's name as the user typed it; null for workers without a VM. */
        public @Nullable String image() {
            return vm.guest() instanceof Guest.Image image ? image.image() : null;
        }

        /** The mounts that a run must request, in the syntax of {@code queztl run -v}. */
        public List<String> volumes() {
            List<String> all = new ArrayList<>();
            for (ShareConfig share : vm.devices(ShareConfig.class)) {
                all.add(
                        "%s:%s%s"
                                .formatted(
                                        share.folder(),
                                        vm.mounts().get(share.tag()),
                                        share.writable() ? "" : ":ro"));
            }
            return all;
        }
    }

    /** Returns null if the pool no longer exists. */
    private @Nullable State state() throws IOException {
        Optional<State> found =
                all.locked(() -> {
                    if (!Files.exists(folder.resolve(SPEC))) {
                        return Optional.empty();
                    }
                    List<Path> processes = processes();
                    int ready = 0;
                    for (Path process : processes) {
                        ready += Files.exists(socket(process)) ? 1 : 0;
                    }
                    VmSpec vm = VmSpecJson.read(folder.resolve(SPEC), home);
                    return Optional.of(new State(vm, wanted(), processes.size(), ready));
                });
        return found.orElse(null);
    }

    private int wanted() throws IOException {
        try {
            return Integer.parseInt(Files.readString(folder.resolve(WANTED)));
        } catch (NumberFormatException | NoSuchFileException e) {
            return 0;
        }
    }

    private static Path socket(Path process) {
        return Path.of(process + SOCKET);
    }

    /** Returns the files of running workers, and deletes stale ones. The caller holds the lock. */
    private List<Path> processes() throws IOException {
        List<Path> running = new ArrayList<>();
        try (Stream<Path> files = Files.list(folder)) {
            for (Path file : files.toList()) {
                String name = String.valueOf(file.getFileName());
                if (name.matches("[0-9]{1,18}")) {
                    if (runs(file)) {
                        running.add(file);
                    } else {
                        Files.deleteIfExists(file);
                        Files.deleteIfExists(socket(file));
                    }
                }
            }
        }
        return running;
    }

    private static Optional<ProcessHandle> process(Path file) {
        return ProcessHandle.of(Long.parseLong(String.valueOf(file.getFileName())));
    }

    /** Pids are reused: a process that is younger than its file is a different one. */
    private static boolean runs(Path file) throws IOException {
        if (!Files.exists(file)) {
            return false;
        }
        Instant made = Files.getLastModifiedTime(file).toInstant().plusSeconds(1);
        return process(file)
                .flatMap(process -> process.info().startInstant())
                .filter(made::isAfter)
                .isPresent();
    }

    /** All pools of this user. */
    public static List<State> list(Home home) {
        List<State> states = new ArrayList<>();
        for (Pool pool : pools(home)) {
            try {
                State state = pool.state();
                if (state != null) {
                    states.add(state);
                }
            } catch (IOException e) {
                throw failed(pool.folder, e);
            }
        }
        return states;
    }

    private static List<Pool> pools(Home home) {
        Path root = root(home);
        if (!Files.exists(root)) {
            return List.of();
        }
        PrivateFolder all = open(root);
        try (Stream<Path> folders = Files.list(root)) {
            return folders.filter(Files::isDirectory)
                    .sorted()
                    .map(folder -> new Pool(home, folder, all))
                    .toList();
        } catch (IOException e) {
            throw failed(root, e);
        }
    }

    /**
     * Removes all pools of an image and stops their workers; returns false if there is none.
     *
     * @param image null for the workers without a VM
     */
    public static boolean remove(Home home, @Nullable String image) {
        String reference = reference(image);
        boolean found = false;
        for (Pool pool : pools(home)) {
            try {
                State state = pool.state();
                if (state != null && Objects.equals(reference(state.image()), reference)) {
                    pool.end();
                    found = true;
                }
            } catch (IOException e) {
                throw failed(pool.folder, e);
            }
        }
        return found;
    }

    private static @Nullable String reference(@Nullable String image) {
        return image == null ? null : ImageReference.parse(image).toString();
    }

    private void end() throws IOException {
        all.locked(() -> {
            for (Path process : processes()) {
                process(process).ifPresent(ProcessHandle::destroy);
            }
            FileTrees.deleteQuietly(folder);
            return folder;
        });
    }

    /** Starts missing workers, or stops surplus ones. */
    void fill() throws IOException {
        all.locked(() -> {
            if (Files.exists(folder.resolve(SPEC))) {
                if (isOutdated(folder)) {
                    endOutdatedWorkers();
                }
                List<Path> processes = processes();
                int wanted = wanted();
                for (int i = processes.size(); i < wanted; i++) {
                    start();
                }
                for (int i = wanted; i < processes.size(); i++) {
                    process(processes.get(i)).ifPresent(ProcessHandle::destroy);
                }
            }
            return folder;
        });
    }

    /** Whether another version of Queztl, whose workers read other requests, filled a pool. */
    private static boolean isOutdated(Path folder) throws IOException {
        Path file = folder.resolve(PROTOCOL);
        return !Files.exists(file)
                || !Files.readString(file).equals(String.valueOf(LaunchRequest.VERSION));
    }

    /** The caller holds the lock. */
    private void endOutdatedWorkers() throws IOException {
        for (Path worker : processes()) {
            process(worker).ifPresent(ProcessHandle::destroy);
            Files.deleteIfExists(socket(worker));
            Files.deleteIfExists(worker);
        }
        Files.writeString(folder.resolve(PROTOCOL), String.valueOf(LaunchRequest.VERSION));
    }

    private void start() throws IOException {
        Process process = worker().redirectInput(Path.of("/dev/null").toFile()).start();
        Files.writeString(folder.resolve(String.valueOf(process.pid())), "");
    }

    private ProcessBuilder worker() {
        return QueztlProgram.poolWorker(home, folder)
                .directory(folder.toFile())
                .redirectOutput(ProcessBuilder.Redirect.appendTo(folder.resolve(LOG).toFile()))
                .redirectErrorStream(true);
    }

    // ---- for workers

    /** Returns the pool that this process is a worker of, or null. */
    public static @Nullable Pool here(Home home) {
        String folder = System.getProperty(QueztlProgram.POOL);
        return folder == null ? null : new Pool(home, Path.of(folder), open(root(home)));
    }

    /** Returns the log of the workers that have no VM of a user yet. */
    public Path log() {
        return folder.resolve(LOG);
    }

    /** Returns the description of the VM to prepare. */
    public VmSpec vm() {
        return VmSpecJson.read(folder.resolve(SPEC), home);
    }

    private Path own() {
        return folder.resolve(String.valueOf(OwnProcess.pid()));
    }

    /** Registers this process as a worker; returns false if the pool is full or removed. */
    public boolean join() throws IOException {
        return all.locked(() -> {
            if (!Files.exists(folder.resolve(SPEC))) {
                return false;
            }
            Path own = own();
            boolean wanted = Files.exists(own) || processes().size() < wanted();
            if (wanted) {
                Files.writeString(own, "");
            }
            return wanted;
        });
    }

    /**
     * Prepares the worker that will replace this one.
     *
     * @return a stream that starts the replacement when a line is written to it
     */
    public OutputStream successor() throws IOException {
        ProcessBuilder worker = worker();
        worker.command().addAll(0, List.of("sh", "-c", SUCCESSOR, "queztl"));
        return worker.start().getOutputStream();
    }

    /** Returns the socket on which clients reach this worker. */
    public Path socket() {
        return socket(own());
    }

    /** Removes this process from the pool. */
    public void leave() throws IOException {
        Files.deleteIfExists(socket());
        Files.deleteIfExists(own());
    }

    /**
     * Returns the sockets of the ready workers with this {@link PoolKey}; replaces outdated
     * workers.
     */
    public static List<Path> ready(Home home, String kind) throws IOException {
        Path folder = root(home).resolve(name(kind));
        if (!Files.exists(folder)) {
            return List.of();
        }
        if (isOutdated(folder)) {
            new Pool(home, folder, open(root(home))).fill();
        }
        try (Stream<Path> files = Files.list(folder)) {
            return files.filter(file -> file.toString().endsWith(SOCKET)).toList();
        }
    }
}
