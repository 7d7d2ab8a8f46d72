package io.queztl.store.vm;

import io.queztl.api.spec.HealthCheck;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.FileTrees;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.Log;
import io.queztl.linux.OwnProcess;
import io.queztl.linux.Reasons;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.channels.OverlappingFileLockException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Exclusive use of a persistent VM by this process, usually to run it. It is a file lock, so it
 * ends with the process, however that ends.
 *
 * <p>The lock has two ranges. The first byte marks the VM as running; the rest keeps other
 * processes from taking it. The end of a VM is journaled after the first is released and before the
 * second: a client that receives the event finds the VM stopped, and no later event overtakes it.
 *
 * <p>The target of a migration starts with an {@link IncomingLock}, and exchanges it for this lock
 * once the guest has arrived and the source has released it.
 */
public final class VmLock implements AutoCloseable {
    static final String LOCK = "running";

    private static final int ATTEMPTS = 20;

    /** How often to retry while another process journals the end of the VM. */
    private static final int ENDING_ATTEMPTS = 1000;

    private static final int RETRY_MILLIS = 10;

    /**
     * The folders that this process has locked. Closing any other descriptor of the file would
     * release the lock, so the file is never opened again. This is state of the process, not of a
     * node.
     */
    private static final Set<Path> HELD = new HashSet<>();

    private volatile StoredVm vm;
    private volatile VmRun begun;
    private long nextOomNanos = System.nanoTime();
    private boolean started;
    private @Nullable Integer endStatus;

    // At least one is set until the lock is closed; guarded by HELD.
    private @Nullable FileLock running;
    private @Nullable IncomingLock incoming;

    private VmLock(StoredVm vm, @Nullable FileLock running, @Nullable IncomingLock incoming) {
        this.vm = vm;
        this.running = running;
        this.incoming = incoming;
        HELD.add(vm.folder());
        begun = VmRun.after(vm.run());
    }

    /**
     * Locks a VM.
     *
     * @throws CommandException if it is locked already, or its {@link Place} is not here
     */
    public static VmLock take(StoredVm vm) {
        vm.requireHere();
        VmLock lock = takeAnywhere(vm);
        try {
            vm.requireHere();
            return lock;
        } catch (CommandException e) {
            lock.close();
            throw e;
        }
    }

    /** Like {@link #take}, with the refusal for a change of a running VM's failover mode. */
    public static VmLock takeToChangeHa(StoredVm vm) {
        if (vm.running()) {
            throw new CommandException(
                    ErrorCode.CONFLICT,
                    "cannot change --ha of VM '%1$s' while it runs; stop it with 'queztl stop %1$s'."
                            .formatted(vm.title()));
        }
        return take(vm);
    }

    /** Locks a VM's folder, whatever its place. */
    static VmLock takeAnywhere(StoredVm vm) {
        repair(vm.folder());
        try {
            for (int attempt = 0, busy = 0;
                    attempt < ENDING_ATTEMPTS && busy < ATTEMPTS;
                    attempt++) {
                synchronized (HELD) {
                    FileLock running = HELD.contains(vm.folder()) ? null : lock(vm.folder());
                    if (running != null) {
                        if (!isLocked(vm.folder().resolve(IncomingLock.FILE))) {
                            return new VmLock(vm, running, null);
                        }
                        running.channel().close();
                    }
                    busy += exists(vm.folder()) ? 1 : 0;
                }
                // A process that only tests the lock holds it for a moment, too.
                TimeUnit.MILLISECONDS.sleep(RETRY_MILLIS);
            }
        } catch (IOException e) {
            throw cannotLock(vm, e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        throw new CommandException(
                ErrorCode.CONFLICT, "VM '%s' is running already.".formatted(vm.title()));
    }

    /**
     * Locks a VM for the target of a migration. Nothing is recorded before {@link #arrived}.
     *
     * @throws CommandException if another process is the target of a migration of this VM
     */
    public static VmLock incoming(StoredVm vm, String migration) throws InterruptedException {
        try {
            for (int attempt = 0; attempt < ATTEMPTS; attempt++) {
                synchronized (HELD) {
                    IncomingLock lock =
                            HELD.contains(vm.folder())
                                    ? null
                                    : IncomingLock.tryTake(vm.folder(), migration);
                    if (lock != null) {
                        return new VmLock(vm, null, lock);
                    }
                }
                TimeUnit.MILLISECONDS.sleep(RETRY_MILLIS);
            }
        } catch (IOException e) {
            throw cannotLock(vm, e);
        }
        throw new CommandException(
                ErrorCode.CONFLICT, "VM '%s' is migrating already.".formatted(vm.title()));
    }

    private static CommandException cannotLock(StoredVm vm, IOException e) {
        if (Files.notExists(vm.folder())) {
            return new CommandException(
                    ErrorCode.NOT_FOUND,
                    "VM '%s' has been deleted meanwhile.".formatted(vm.title()),
                    e);
        }
        return new CommandException(
                ErrorCode.HOST_FAILURE,
                "cannot lock VM '%s' in %s: %s.".formatted(vm.title(), vm.folder(), Reasons.of(e)),
                e);
    }

    /** Deletes a folder that is in the place of the lock file: no process can have locked that. */
    private static void repair(Path folder) {
        if (Files.isDirectory(folder.resolve(LOCK))) {
            FileTrees.deleteQuietly(folder.resolve(LOCK));
        }
    }

    /** Returns the folders that this process has locked. */
    static List<Path> held() {
        synchronized (HELD) {
            return List.copyOf(HELD);
        }
    }

    /** Returns whether any process has locked the VM in a folder. */
    static boolean exists(Path folder) {
        synchronized (HELD) {
            if (HELD.contains(folder) || isLocked(folder.resolve(LOCK))) {
                return true;
            }
            // The target of a migration may exchange its locks between two tests.
            Path incoming = folder.resolve(IncomingLock.FILE);
            return Files.exists(incoming) && (isLocked(incoming) || isLocked(folder.resolve(LOCK)));
        }
    }

    /** Tests the first byte of a file that this process has not locked. */
    static boolean isLocked(Path file) {
        if (!Files.exists(file)) {
            return false;
        }
        synchronized (HELD) {
            // Shared, so that two testing processes do not mistake each other for the runner.
            try (FileChannel channel = FileChannel.open(file)) {
                return channel.tryLock(0, 1, true) == null;
            } catch (OverlappingFileLockException e) {
                return true;
            } catch (IOException e) {
                return false; // it is being deleted, or its file system has no locks
            }
        }
    }

    /**
     * Kills the other processes that have a VM, even if they are frozen.
     *
     * @throws IOException if the VM is still locked after some seconds
     */
    public static void killHolder(StoredVm vm) throws IOException, InterruptedException {
        for (int attempt = 0; vm.running(); attempt++) {
            if (attempt == ENDING_ATTEMPTS) {
                throw new IOException("the process of VM '%s' does not end".formatted(vm.title()));
            }
            if (IncomingLock.holder(vm) instanceof IncomingLock.Holder holder) {
                holder.process().destroyForcibly();
            }
            if (vm.run() instanceof VmRun run && run.pid() != OwnProcess.pid()) {
                ProcessHandle.of(run.pid())
                        .filter(process -> isOpenIn(process, vm))
                        .ifPresent(ProcessHandle::destroyForcibly);
            }
            TimeUnit.MILLISECONDS.sleep(RETRY_MILLIS);
        }
    }

    /** Whether a process is the one that holds a VM: it has the lock file open. */
    public static boolean isOpenIn(ProcessHandle process, StoredVm vm) {
        return isOpenIn(process, vm.folder().resolve(LOCK));
    }

    static boolean isOpenIn(ProcessHandle process, Path file) {
        Path descriptors = Path.of("/proc", String.valueOf(process.pid()), "fd");
        try (DirectoryStream<Path> all = Files.newDirectoryStream(descriptors)) {
            for (Path descriptor : all) {
                if (isSame(descriptor, file)) {
                    return true;
                }
            }
        } catch (IOException | DirectoryIteratorException e) {
            // It has ended, or is another user's.
        }
        return false;
    }

    private static boolean isSame(Path descriptor, Path file) {
        try {
            return Files.isSameFile(descriptor, file);
        } catch (IOException e) {
            return false; // closed meanwhile
        }
    }

    /** Locks both ranges and returns the first; null if another process has one. */
    private static @Nullable FileLock lock(Path folder) throws IOException {
        FileChannel channel =
                FileChannel.open(
                        folder.resolve(LOCK), StandardOpenOption.CREATE, StandardOpenOption.WRITE);
        boolean done = false;
        try {
            FileLock running =
                    channel.tryLock(1, Long.MAX_VALUE - 1, false) == null
                            ? null
                            : channel.tryLock(0, 1, false);
            done = running != null;
            return running;
        } catch (OverlappingFileLockException e) {
            return null;
        } finally {
            if (!done) {
                channel.close();
            }
        }
    }

    /** The VM. */
    public StoredVm vm() {
        return vm;
    }

    /**
     * Records that the guest starts now.
     *
     * @param name the VM's name from now on
     * @param notices receives a message if a stopped VM loses that name
     */
    public void started(String name, Consumer<String> notices) throws IOException {
        VmStore store = VmStore.of(vm);
        vm = store.name(vm, name, notices);
        vm.metadata(vm.metadata().wanted(true));
        if (vm.metadata().health() != null) {
            // Reset the previous run's verdict before other processes see the VM running.
            Health last = vm.health();
            vm.health(last == null ? Health.UNKNOWN : last.again());
        }
        vm.run(begun);
        started = true;
        store.journal().note("start", vm, null);
    }

    /**
     * Records that the guest of an {@link #incoming} VM runs in this process now. Its run
     * continues. A failure to write is only logged, since it must not end the guest.
     */
    public void arrived() {
        VmRun run = vm.run();
        begun = run == null ? begun : run.continued();
        started = true;
        try {
            vm.run(begun);
        } catch (IOException e) {
            vm.warn(
                    VmLock.class,
                    "cannot record its migration",
                    e,
                    "its run has the process id of the source; check the data" + " folder's disk");
        }
        VmStore.of(vm).journal().note("migrate", vm, null);
        if (!exchange()) {
            Thread.ofPlatform().daemon().name("queztl-lock").start(this::awaitExchange);
        }
    }

    /** The source of a migration within this node holds the lock until its machine is closed. */
    private void awaitExchange() {
        try {
            while (!exchange()) {
                TimeUnit.MILLISECONDS.sleep(RETRY_MILLIS);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Returns false if the source still has the lock. */
    private boolean exchange() {
        synchronized (HELD) {
            if (incoming == null) {
                return true;
            }
            try {
                running = lock(vm.folder());
            } catch (IOException e) {
                // The incoming lock excludes other processes as well.
                Log.debug(VmLock.class, "locking a migrated VM", e);
                return true;
            }
            if (running == null) {
                return false;
            }
            incoming.close();
            incoming = null;
            return true;
        }
    }

    /** Records that the guest has migrated: its run does not end with this process. */
    public void migrated() {
        started = false;
    }

    /**
     * Replaces the description that the next start uses.
     *
     * @throws CommandException if it cannot be written
     */
    public void writeDescription(String description) {
        try {
            DurableFiles.write(vm.description(), description + "\n");
        } catch (IOException e) {
            throw VmStore.of(vm).failed("cannot change VM '%s'".formatted(vm.title()), e);
        }
    }

    /**
     * Renames the running VM.
     *
     * @param renameSocket moves its control socket to the new name
     * @throws CommandException if another VM has the name
     */
    public void rename(String name, Runnable renameSocket) {
        vm = VmStore.of(vm).rename(vm, name, renameSocket);
    }

    /** Records that a stop was requested, which suspends the restart policy. */
    public void suppressRestart() {
        try {
            vm.metadata(vm.metadata().wanted(false));
        } catch (IOException e) {
            vm.warn(
                    VmLock.class,
                    "cannot record the stop",
                    e,
                    "its restart policy may start it again; check the data folder's"
                            + " disk, and stop it again");
        }
    }

    /** Records the VM's health check, completed with that of its image. */
    public void check(HealthCheck check) {
        try {
            if (!check.equals(vm.metadata().health())) {
                vm.metadata(vm.metadata().with(check));
            }
        } catch (IOException e) {
            vm.warn(
                    VmLock.class,
                    "cannot record its health check",
                    e,
                    "other commands do not know that it has one; check the data"
                            + " folder's disk");
        }
    }

    /** Records the VM's health after a check. */
    public void health(Health now) {
        Health before = vm.health();
        try {
            vm.health(now);
        } catch (IOException e) {
            vm.warn(
                    VmLock.class,
                    "cannot record its health",
                    e,
                    "other commands may show an earlier result; check the data" + " folder's disk");
        }
        if (before == null || before.status() != now.status()) {
            VmStore.of(vm).journal().note(now.status().text(), vm, null);
        }
    }

    /** Records a kill for lack of memory; at most one event a second, since guests report them. */
    public synchronized void outOfMemory() {
        if (!started || endStatus != null || System.nanoTime() - nextOomNanos < 0) {
            return;
        }
        nextOomNanos = System.nanoTime() + TimeUnit.SECONDS.toNanos(1);
        if (begun.oomKilled() == null) {
            begun = begun.withOomKill();
            try {
                vm.run(begun);
            } catch (IOException e) {
                vm.warn(
                        VmLock.class,
                        "cannot record a kill for lack of memory",
                        e,
                        "'docker inspect' does not show it; check the data folder's" + " disk");
            }
        }
        VmStore.of(vm).journal().note("oom", vm, null);
    }

    /**
     * Records that the guest has ended.
     *
     * @param status as that of {@code queztl run}
     * @param outcome how it ended, in two or three words
     * @param commanded whether the status is that of the guest's command
     */
    public synchronized void ended(int status, String outcome, boolean commanded) {
        endStatus = status;
        try {
            vm.ended(begun.ended(status, outcome, commanded));
        } catch (IOException e) {
            // Readers will report the process as killed; the runner still returns the real
            // status.
            vm.warn(
                    VmLock.class,
                    "cannot record its end",
                    e,
                    "it counts as killed, also for its restart policy; check the"
                            + " data folder's disk");
        }
    }

    /** Records a failure of the runner, unless the guest had not started or had already ended. */
    public void failed(int status) {
        if (started && endStatus == null) {
            ended(status, "failed", false);
        }
    }

    /** Returns whether the VM is migrating into this process, and its run continues here. */
    public boolean isIncoming() {
        synchronized (HELD) {
            return incoming != null;
        }
    }

    /** Releases the lock. */
    @Override
    public void close() {
        synchronized (HELD) {
            HELD.remove(vm.folder());
            FileLock held = running;
            running = null;
            if (incoming != null) {
                incoming.close();
                incoming = null;
            }
            try (FileChannel _ = held == null ? null : held.channel()) {
                if (held != null) {
                    held.release();
                }
                if (endStatus != null) {
                    VmStore.of(vm).journal().note("end", vm, endStatus);
                }
            } catch (IOException e) {
                // The lock ends with this process.
            }
        }
    }
}
