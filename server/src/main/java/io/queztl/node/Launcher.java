package io.queztl.node;

import io.queztl.api.spec.HealthCheckSpec;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.base.files.LockFile;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.base.process.AotCache;
import io.queztl.base.process.ByteText;
import io.queztl.base.process.HostIo;
import io.queztl.base.process.QueztlProgram;
import io.queztl.base.process.ShutdownHook;
import io.queztl.linux.Terminal;
import io.queztl.runner.ExitStatus;
import io.queztl.runner.StartReport;
import io.queztl.store.pool.Pool;
import io.queztl.store.vm.CappedLog;
import io.queztl.store.vm.PendingFiles;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmDamage;
import io.queztl.store.vm.VmLock;
import io.queztl.store.vm.VmStore;
import java.io.ByteArrayOutputStream;
import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * {@code queztl run -d}: the VM is another process of the same command, whose output goes to a
 * file. The first one shows what comes until the guest starts, waits for the {@link StartReport} of
 * its command, names the VM and ends.
 */
public final class Launcher {
    /** Tells the other process what it is: the file that it writes to. */
    private static final String PROPERTY = "queztl.background";

    /** Tells it which VM it is to run again. */
    private static final String VM = "queztl.vm";

    /** Tells it with which process it ends. */
    private static final String PARENT = "queztl.parent";

    private static final Path HERE = Path.of("").toAbsolutePath();
    private static final String SIGN = ".started";
    private static final String LOG = ".log";
    private static final String STARTING = "starting";
    private static final long LITTLE_ROOM = 1 << 16;
    private static final int POLL_MILLIS = 50;

    /** As if it had been ended by SIGTERM. */
    private static final int PARENT_GONE = 143;

    private static final int SHOWN_BYTES = 1 << 16;
    private static final long KEPT_DAYS = 30;

    /** Who hears of it, too, when the guest of this process has started; null for nobody. */
    private static volatile @Nullable Runnable told;

    private final Home home;
    private final @Nullable Long parent;
    private final boolean quiet;

    /** Starts runners with the folders and the environment of {@code home}. */
    public Launcher(Home home) {
        this(home, null, false);
    }

    private Launcher(Home home, @Nullable Long parent, boolean quiet) {
        this.home = home;
        this.parent = parent;
        this.quiet = quiet;
    }

    /** Returns a launcher whose VMs end when the process {@code pid} does. */
    public Launcher withParent(long pid) {
        return new Launcher(home, pid, quiet);
    }

    /** Returns a launcher that reports warnings, but not the steps of a start. */
    public Launcher quiet() {
        return new Launcher(home, parent, true);
    }

    /**
     * Starts a stored VM under its own name, and returns that name.
     *
     * @param progress receives lines for standard error
     * @throws CommandException if the VM or its command does not start
     */
    public String start(StoredVm vm, Consumer<String> progress)
            throws IOException, InterruptedException {
        ByteArrayOutputStream said = new ByteArrayOutputStream();
        PrintStream err = new PrintStream(said, true, StandardCharsets.UTF_8);
        int status = start(new HostIo(HostIo.NONE.in(), HostIo.NONE.out(), err, null), vm);
        String text = said.toString(StandardCharsets.UTF_8).strip();
        if (status != 0) {
            throw new CommandException(
                    ErrorCode.ofExitStatus(status), text.replaceFirst("(?s).*queztl: ", ""));
        }
        text.lines().forEach(progress);
        return vm.title();
    }

    /** Starts a stored VM that has no name yet; {@code name} is null for any free one. */
    public String startAs(StoredVm vm, @Nullable String name, Consumer<String> progress)
            throws IOException, InterruptedException {
        VmStore store = VmStore.of(home);
        List<String> running = RuntimeFolder.of(home).names();
        return start(
                name == null ? store.nameAnyhow(vm, running::contains) : store.name(vm, name),
                progress);
    }

    /** Starts a VM that is not stored, and returns its name. */
    public String startTransient(VmSpec spec, Consumer<String> progress)
            throws IOException, InterruptedException {
        return ProgramVms.start(spec);
    }

    /** Whether this is the process in the background. */
    public static boolean isHere() {
        return System.getProperty(PROPERTY) != null;
    }

    /** The file that this process in the background was started with; null in other processes. */
    public static @Nullable Path firstLog() {
        String file = System.getProperty(PROPERTY);
        return file == null ? null : Path.of(file);
    }

    /** What was printed by the VM that has this name, or had it last. */
    public static Path log(String name) {
        return folder().resolve(name + LOG);
    }

    private static Path folder() {
        return CacheFolder.of(Home.current()).folder("logs");
    }

    private static Path sign(Path log) {
        return Path.of(log + SIGN);
    }

    // ---- the process in the foreground

    /**
     * Starts the other process.
     *
     * @return the status: that of the other process if it ends before the guest starts
     */
    public static int start(HostIo io) throws IOException, InterruptedException {
        return start(io, Map.of());
    }

    /**
     * The same with properties that tell the other process more than the arguments, which are those
     * of this one.
     */
    public static int start(HostIo io, Map<String, String> properties)
            throws IOException, InterruptedException {
        List<String> command = same(io);
        properties.forEach((name, value) -> command.add(1, property(name, value)));
        removeOld();
        return start(command, HERE, Files.createTempFile(folder(), ".", LOG), io);
    }

    /** The same for a VM that is to be there also when it does not run. */
    public static int startKept(HostIo io) throws IOException, InterruptedException {
        List<String> command = same(io);
        Path logs = VmStore.of(Home.current()).logs();
        return start(command, HERE, Files.createTempFile(logs, "", LOG), io);
    }

    /** Starts a VM that does not run, where it was made. */
    public static int start(HostIo io, StoredVm vm) throws IOException, InterruptedException {
        VmDamage.requireStartable(vm);
        // Two starts would share the log and the sign, so the second waits and is then refused.
        try (LockFile _ = LockFile.exclusive(vm.folder().resolve(STARTING))) {
            if (vm.running()) {
                try {
                    VmLock.take(vm).close(); // a copy or a rename holds it only for a moment
                } catch (CommandException e) {
                    return io.fail(e.code(), e.getMessage());
                }
            }
            return startAlone(io, vm);
        }
    }

    private static int startAlone(HostIo io, StoredVm vm) throws IOException, InterruptedException {
        if (Pool.any()) {
            VmSpec spec = VmSpecJson.read(vm.description()).named(vm.title());
            OptionalInt status = fromPool(io, vm, PendingFiles.addTo(spec, vm), null);
            if (status.isPresent()) {
                return status.getAsInt();
            }
        }
        List<String> command = QueztlProgram.command();
        command.add(1, property(VM, vm.id()));
        command.addAll(List.of("run", "-d", "--spec", vm.description().toString()));
        Path folder = vm.facts().folder();
        // Without it a VM still starts that needs nothing of there.
        return start(command, Files.isDirectory(folder) ? folder : vm.folder(), vm.log(), io);
    }

    /**
     * Has a VM of a pool be one that ends with its run: then there is no other process to start.
     *
     * @param health as {@code VmRunner#asking} takes it
     * @return the status, as that of {@link #start}; empty if it is to be started as usual
     */
    public static OptionalInt fromPool(HostIo io, VmSpec spec, @Nullable HealthCheckSpec health)
            throws IOException {
        if (hasParent() || !PoolClient.waits(spec)) {
            return OptionalInt.empty();
        }
        removeOld();
        return fromPool(io, spec, Files.createTempFile(folder(), ".", LOG), null, health);
    }

    /** The same for one that is there, but has never run. */
    public static OptionalInt fromPool(
            HostIo io, StoredVm vm, VmSpec spec, @Nullable HealthCheckSpec health)
            throws IOException {
        return hasParent() ? OptionalInt.empty() : fromPool(io, spec, vm.log(), vm, health);
    }

    /** Whether what is started here is to end with another process, which no pool's VM does. */
    private static boolean hasParent() {
        return Long.getLong(PARENT) != null;
    }

    private static OptionalInt fromPool(
            HostIo io,
            VmSpec spec,
            Path log,
            @Nullable StoredVm vm,
            @Nullable HealthCheckSpec health)
            throws IOException {
        Files.deleteIfExists(sign(log));
        // It may have another name when the guest starts.
        try (FileChannel said =
                FileChannel.open(
                        log,
                        StandardOpenOption.CREATE,
                        StandardOpenOption.READ,
                        StandardOpenOption.WRITE)) {
            long before = said.size();
            InputStream text = Channels.newInputStream(said.position(before));
            OptionalInt status = PoolClient.start(spec, log, vm, health);
            boolean runs = status.isPresent() && status.getAsInt() == ExitStatus.OK;
            OptionalInt started = runs ? started(log, text, before, io) : OptionalInt.empty();
            if (started.isPresent()) {
                return started;
            } else if (runs && vm != null) {
                // It has ended already, and somebody has deleted it.
                io.lines().println(vm.title());
            } else if (!runs) {
                show(text, io.err(), SHOWN_BYTES);
                if (before == 0) {
                    Files.deleteIfExists(log);
                }
            }
            return status;
        }
    }

    /** The one that this process in the background is to run again; null for a new one. */
    public static @Nullable String vm() {
        return System.getProperty(VM);
    }

    /**
     * An option for a process whose VMs in the background end with another one.
     *
     * @param pid that one
     */
    static String parent(long pid) {
        return property(PARENT, String.valueOf(pid));
    }

    /**
     * This process is in the background from now on.
     *
     * @param output the file that it writes to
     * @param whenStarted run when the guest starts
     */
    public static void replace(String output, Runnable whenStarted) {
        told = whenStarted;
        String _ = System.setProperty(PROPERTY, output);
    }

    private static String property(String name, String value) {
        return "-D%s=%s".formatted(name, value);
    }

    /**
     * @param folder to which relative paths of the command belong
     */
    private static int start(List<String> command, Path folder, Path log, HostIo io)
            throws IOException, InterruptedException {
        command.add(1, property(PROPERTY, log.toString()));
        Path sign = sign(log);
        Files.deleteIfExists(sign);
        long before = Files.exists(log) ? Files.size(log) : 0;
        Process process =
                new ProcessBuilder(command)
                        .directory(folder.toFile())
                        .redirectInput(Path.of("/dev/null").toFile())
                        .redirectOutput(ProcessBuilder.Redirect.appendTo(log.toFile()))
                        .redirectErrorStream(true)
                        .start();
        try (ShutdownHook _ = ShutdownHook.add("queztl-background", process::destroy);
                FileInputStream said = new FileInputStream(log.toFile())) {
            said.getChannel().position(before);
            int status = follow(process, log, said, before, io);
            AotCache.make();
            return status;
        }
    }

    /**
     * @param before how much there was in the file
     */
    private static int follow(Process process, Path log, InputStream said, long before, HostIo io)
            throws IOException, InterruptedException {
        long shown = before;
        boolean ended;
        do {
            ended = process.waitFor(POLL_MILLIS, TimeUnit.MILLISECONDS);
            OptionalInt started = started(log, said, shown, io);
            if (started.isPresent()) {
                return started.getAsInt();
            }
            shown += show(said, io.err(), SHOWN_BYTES);
        } while (!ended);
        Path folder = log.resolveSibling(".").normalize();
        if (process.exitValue() != ExitStatus.OK
                && folder.toFile().getUsableSpace() < LITTLE_ROOM
                && Files.isDirectory(folder)) {
            // The process could not write its own message to the log.
            io.fail(
                    process.exitValue(),
                    "the VM cannot start: the disk of %s is full; make room there."
                            .formatted(folder));
        } else if (process.exitValue() != ExitStatus.OK && shown == before) {
            io.fail(
                    process.exitValue(),
                    "the VM's process has ended with status %d before its guest started."
                            .formatted(process.exitValue()));
        }
        if (before == 0) {
            Files.deleteIfExists(log);
        }
        return process.exitValue();
    }

    /**
     * Empty until the guest has started. Then shows what was said by then, waits for the guest's
     * command, and prints the VM's name, or why the command cannot start.
     */
    private static OptionalInt started(Path log, InputStream said, long shown, HostIo io)
            throws IOException {
        Path sign = sign(log);
        if (!Files.exists(sign)) {
            return OptionalInt.empty();
        }
        String[] words = Files.readString(sign).split(" ");
        // What the guest prints is for the log only.
        show(said, io.err(), Long.parseLong(words[1]) - shown);
        Files.delete(sign);
        int status =
                words.length > 2
                        ? StartReport.await(log, Long.parseLong(words[2]), io)
                        : ExitStatus.OK;
        if (status == ExitStatus.OK) {
            io.lines().println(words[0]);
        }
        return OptionalInt.of(status);
    }

    private static long show(InputStream from, OutputStream to, long most) throws IOException {
        byte[] bytes = from.readNBytes((int) Math.min(most, SHOWN_BYTES));
        to.write(bytes);
        to.flush();
        return bytes.length;
    }

    /** This process's own command. */
    private static List<String> same(HostIo io) {
        List<String> command = QueztlProgram.withArguments();
        // Without streams of its own it is not a process that does only this.
        if (command.isEmpty() || !io.standard() || command.stream().anyMatch(ByteText::hasBytes)) {
            throw new CommandException(
                    ErrorCode.INVALID_ARGUMENT,
                    "-d needs a host with Linux and words in UTF-8; leave it out and put & behind"
                            + " the command.");
        }
        return command;
    }

    private static void removeOld() throws IOException {
        List<String> running = RuntimeFolder.of(Home.current()).names();
        long oldest = System.currentTimeMillis() - TimeUnit.DAYS.toMillis(KEPT_DAYS);
        try (var files = Files.list(folder())) {
            for (Path file : files.toList()) {
                String name = String.valueOf(file.getFileName()).replace(LOG, "");
                if (!running.contains(name) && file.toFile().lastModified() < oldest) {
                    Files.deleteIfExists(file);
                }
            }
        }
    }

    // ---- the process in the background

    /**
     * The streams of the VM there, and no terminal that could end it.
     *
     * @param open whether the guest's input never ends; else there is none
     */
    public static HostIo streams(HostIo io, boolean open) {
        Terminal.leaveSession();
        Long pid = Long.getLong(PARENT);
        if (pid != null) {
            ProcessHandle.of(pid)
                    .map(ProcessHandle::onExit)
                    .orElseGet(() -> CompletableFuture.completedFuture(null))
                    .thenRun(() -> System.exit(PARENT_GONE));
        }
        InputStream in = open ? new Endless() : InputStream.nullInputStream();
        return new HostIo(in, io.out(), io.err(), null, io.standard());
    }

    /**
     * The guest starts now, and the other process ends.
     *
     * @param hold of a VM that is there also when it does not run, or null
     * @param reports whether a {@link StartReport} follows
     */
    public static void started(String name, @Nullable VmLock hold, boolean reports) {
        String file = System.getProperty(PROPERTY);
        if (file == null) {
            return;
        }
        try {
            Path log = Path.of(file);
            Path whole = Path.of(sign(log) + ".new");

            long said = Files.size(log);
            Path place = hold == null ? log(name) : hold.vm().log();
            if (!place.equals(log)) {
                Files.move(log, place, StandardCopyOption.REPLACE_EXISTING);
            }
            CappedLog.watch(place);
            Files.writeString(
                    whole,
                    name + " " + said + (reports ? " " + ProcessHandle.current().pid() : ""));
            Files.move(whole, sign(log), StandardCopyOption.ATOMIC_MOVE);
            Runnable hears = told;
            if (hears != null) {
                hears.run();
            }
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "-d: the output of the VM cannot be kept: %s.".formatted(CacheFolder.reason(e)),
                    e);
        }
    }

    /** Nothing comes, and no end. */
    private static final class Endless extends InputStream {
        @Override
        public int read() {
            try {
                new CountDownLatch(1).await();
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
            return -1;
        }
    }
}
