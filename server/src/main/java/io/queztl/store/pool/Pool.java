package io.queztl.store.pool;

import io.queztl.api.spec.Guest;
import io.queztl.api.spec.ImageReference;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.base.process.QueztlProgram;
import io.queztl.devices.host.PrivateFolder;
import io.queztl.guests.oci.ImageStore;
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
 * Processes in the background that wait for who runs a VM ({@code PoolWorker}): with one of an
 * image each, or with none for whatever is wanted. Each pool is a folder beside the control
 * sockets, named by all that its VMs have in common, with what they are to be, how many are wanted,
 * and for each process an empty file with its number; when its guest is ready, a socket, too.
 */
public final class Pool {
    /** The most that may wait. */
    public static final int MOST = 100;

    /** Tells a process in the background which pool it is for. */
    private static final String PROPERTY = "queztl.pool";

    /** A run that is over soon is not to share the host's CPUs with its successor's start. */
    private static final String SUCCESSOR = "read -r _ && sleep 1 && exec \"$@\" </dev/null";

    private static final String SPEC = "vm.json";
    private static final String WANTED = "wanted";
    private static final String LOG = "log";
    private static final String SOCKET = ".sock";
    private static final String LOCK = ".lock";

    private static final String SAID = "queztl: ";

    private final Path folder;
    private final PrivateFolder all;

    private Pool(Path folder, PrivateFolder all) {
        this.folder = folder;
        this.all = all;
    }

    private static Path root() {
        return RuntimeFolder.of(Home.current()).path().resolve("pools");
    }

    /** Whether there is one. */
    public static boolean any() {
        try {
            String[] names = root().toFile().list();
            return names != null && List.of(names).stream().anyMatch(name -> !name.equals(LOCK));
        } catch (CommandException e) {
            return false;
        }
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
                "the pools in %s cannot be used: %s; set XDG_RUNTIME_DIR to another folder."
                        .formatted(path, CacheFolder.reason(e)),
                e);
    }

    // ---- for who wants one

    private static String name(String kind) {
        CRC32C sum = new CRC32C();
        sum.update(kind.getBytes(StandardCharsets.UTF_8));
        return Long.toHexString(sum.getValue());
    }

    /**
     * Has so many VMs wait, from now on, and returns when they do.
     *
     * @param progress told what takes long before that, a line each
     * @throws CommandException if one of them does not come that far
     */
    public static void keep(VmSpec vm, int wanted, Consumer<String> progress)
            throws IOException, InterruptedException {
        if (vm.guest() instanceof Guest.Image image) {
            CacheFolder cache = CacheFolder.of(Home.current());
            ImageStore.Image _ =
                    new ImageStore(cache, Home.current(), progress)
                            .obtain(ImageReference.parse(image.image()));
        }
        progress.accept(
                wanted == 1 ? "starting a process" : "starting %d processes".formatted(wanted));
        Path root = root();
        PrivateFolder all = open(root);
        String kind = PoolKey.kind(vm);
        Path folder = root.resolve(name(kind == null ? PoolKey.any() : kind));
        Pool pool = new Pool(folder, all);
        all.locked(() -> {
            Files.createDirectories(folder);
            Files.writeString(folder.resolve(SPEC), VmSpecJson.write(vm));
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
        String last = "a process has ended and does not say why.";
        String log = Files.readString(folder.resolve(LOG), StandardCharsets.ISO_8859_1);
        for (String line : log.lines().toList()) {
            last = line.startsWith(SAID) ? line.substring(SAID.length()) : last;
        }
        return last;
    }

    /**
     * What there is of a pool.
     *
     * @param vm what its VMs are
     * @param wanted how many there are to be
     * @param processes how many there are
     * @param ready how many of them wait
     */
    public record State(VmSpec vm, int wanted, int processes, int ready) {
        /** The image's name, as it was typed; null for processes without a VM. */
        public @Nullable String image() {
            return vm.guest() instanceof Guest.Image image ? image.image() : null;
        }

        /** The folders that runs must name, as {@code queztl run -v} takes them. */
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

    /** Null if it is no longer there. */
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
                    VmSpec vm = VmSpecJson.read(folder.resolve(SPEC));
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

    /** The files of those that run; what others have left is deleted. The lock is held. */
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

    /** Numbers of processes are used again: one that is younger than its file is another. */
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
    public static List<State> list() {
        List<State> states = new ArrayList<>();
        for (Pool pool : pools()) {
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

    private static List<Pool> pools() {
        Path root = root();
        if (!Files.exists(root)) {
            return List.of();
        }
        PrivateFolder all = open(root);
        try (Stream<Path> folders = Files.list(root)) {
            return folders.filter(Files::isDirectory)
                    .sorted()
                    .map(folder -> new Pool(folder, all))
                    .toList();
        } catch (IOException e) {
            throw failed(root, e);
        }
    }

    /**
     * Ends all pools of an image, and what waits there; false if there is none.
     *
     * @param image null for the processes without a VM
     */
    public static boolean remove(@Nullable String image) {
        String reference = reference(image);
        boolean found = false;
        for (Pool pool : pools()) {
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
            CacheFolder.delete(folder);
            return folder;
        });
    }

    /** Starts as many as are missing, or ends what is too much. */
    void fill() throws IOException {
        all.locked(() -> {
            if (Files.exists(folder.resolve(SPEC))) {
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

    private void start() throws IOException {
        Process process = process(command()).redirectInput(Path.of("/dev/null").toFile()).start();
        Files.writeString(folder.resolve(String.valueOf(process.pid())), "");
    }

    private List<String> command() {
        List<String> command = QueztlProgram.command();
        command.add(1, "-D%s=%s".formatted(PROPERTY, folder));
        command.add("pool");
        return command;
    }

    private ProcessBuilder process(List<String> command) {
        return new ProcessBuilder(command)
                .directory(folder.toFile())
                .redirectOutput(ProcessBuilder.Redirect.appendTo(folder.resolve(LOG).toFile()))
                .redirectErrorStream(true);
    }

    // ---- for the processes

    /** The one that this process is for; null for all others. */
    public static @Nullable Pool here() {
        String folder = System.getProperty(PROPERTY);
        return folder == null ? null : new Pool(Path.of(folder), open(root()));
    }

    /** What is to be made ready. */
    public VmSpec vm() {
        return VmSpecJson.read(folder.resolve(SPEC));
    }

    private Path own() {
        return folder.resolve(String.valueOf(ProcessHandle.current().pid()));
    }

    /** Whether this process is wanted; from then on it counts. */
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
     * Prepares the process that comes in the place of this one.
     *
     * @return starts it once a line is written there; if this one ends before, it does, too
     */
    public OutputStream successor() throws IOException {
        List<String> words = command();
        words.addAll(0, List.of("sh", "-c", SUCCESSOR, "queztl"));
        return process(words).start().getOutputStream();
    }

    /** Where who runs the image finds this process. */
    public Path socket() {
        return socket(own());
    }

    /** This process is none of the pool's any more. */
    public void leave() throws IOException {
        Files.deleteIfExists(socket());
        Files.deleteIfExists(own());
    }

    /** The sockets of VMs of this {@link PoolKey} that are ready. */
    public static List<Path> ready(String kind) throws IOException {
        Path folder = root().resolve(name(kind));
        if (!Files.exists(folder)) {
            return List.of();
        }
        try (Stream<Path> files = Files.list(folder)) {
            return files.filter(file -> file.toString().endsWith(SOCKET)).toList();
        }
    }
}
