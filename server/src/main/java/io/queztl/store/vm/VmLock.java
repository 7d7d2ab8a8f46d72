package io.queztl.store.vm;

import io.queztl.api.spec.HealthCheck;
import io.queztl.base.CommandException;
import io.queztl.base.DebugLog;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.CacheFolder;
import io.queztl.linux.DurableFiles;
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
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A VM that this process runs. Others see it by a lock on a file, which ends with the process
 * whatever happens to that.
 *
 * <p>The lock has two ranges. The first byte says that the VM runs; the rest keeps other processes
 * from taking it. The end of a VM is journaled after the first is released and before the second: a
 * client that receives the event finds the VM stopped, and no later event overtakes it.
 */
public final class VmLock implements AutoCloseable {
    private static final String LOCK = "running";

    private static final int LOOKS = 20;

    /** How often to look while another process journals the end of the VM. */
    private static final int ENDING_LOOKS = 1000;

    private static final int LOOK_MILLIS = 10;

    /**
     * What this process has. The lock would end if it closed any other descriptor of the file, so
     * it never opens it again.
     */
    private static final Set<Path> HELD = new HashSet<>();

    private volatile StoredVm vm;
    private final FileLock running;
    private final VmRun begun;
    private boolean started;
    private @Nullable Integer endStatus;

    private VmLock(StoredVm vm, FileLock running) {
        this.vm = vm;
        this.running = running;
        begun = VmRun.after(vm.run());
    }

    /**
     * Takes a VM.
     *
     * @throws CommandException if another process has it
     */
    public static VmLock take(StoredVm vm) {
        repair(vm.folder());
        try {
            for (int look = 0, busy = 0; look < ENDING_LOOKS && busy < LOOKS; look++) {
                synchronized (HELD) {
                    FileLock running = lock(vm.folder());
                    if (running != null) {
                        HELD.add(vm.folder());
                        return new VmLock(vm, running);
                    }
                    busy += exists(vm.folder()) ? 1 : 0;
                }

                // Who only looks whether somebody has it holds it for a moment, too.
                TimeUnit.MILLISECONDS.sleep(LOOK_MILLIS);
            }
        } catch (IOException e) {
            throw new CommandException(
                    ErrorCode.HOST_FAILURE,
                    "the VM '%s' cannot be started: %s cannot be locked (%s)."
                            .formatted(vm.title(), vm.folder(), StoredVm.reason(e)),
                    e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        throw new CommandException(
                ErrorCode.CONFLICT, "the VM '%s' is running already.".formatted(vm.title()));
    }

    /** Deletes a folder that is in the place of the lock file: no process can have locked that. */
    private static void repair(Path folder) {
        if (Files.isDirectory(folder.resolve(LOCK))) {
            CacheFolder.delete(folder.resolve(LOCK));
        }
    }

    /** Whether any process has the VM of a folder. */
    static boolean exists(Path folder) {
        synchronized (HELD) {
            if (HELD.contains(folder)) {
                return true;
            }
            if (!Files.exists(folder.resolve(LOCK))) {
                return false;
            }
            // Shared, so that two processes which look do not take each other for the VM.
            try (FileChannel channel = FileChannel.open(folder.resolve(LOCK))) {
                return channel.tryLock(0, 1, true) == null;
            } catch (OverlappingFileLockException e) {
                return true;
            } catch (IOException e) {
                return false; // it is being deleted, or on file system without locks
            }
        }
    }

    /** Whether a process is the one that holds a VM: it has the lock file open. */
    public static boolean isOpenIn(ProcessHandle process, StoredVm vm) {
        Path descriptors = Path.of("/proc", String.valueOf(process.pid()), "fd");
        try (DirectoryStream<Path> all = Files.newDirectoryStream(descriptors)) {
            for (Path descriptor : all) {
                if (isSame(descriptor, vm.folder().resolve(LOCK))) {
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
        if (HELD.contains(folder)) {
            return null;
        }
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
     * Its guest starts now.
     *
     * @param name under which others reach it from now on
     * @param told hears of another VM that loses the name
     */
    public void started(String name, Consumer<String> told) throws IOException {
        VmStore store = VmStore.of(vm);
        vm = store.name(vm, name, told);
        vm.facts(vm.facts().wanted(true));
        if (vm.facts().health() != null) {
            // Before others see that it runs: it is no longer how it was the last time.
            Health last = vm.health();
            vm.health(last == null ? Health.UNKNOWN : last.again());
        }
        vm.run(begun);
        started = true;
        store.journal().note("start", vm, null);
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

    /** Records a change that the running VM has made; a failure to write it is only logged. */
    public void describe(String description) {
        try {
            DurableFiles.write(vm.description(), description + "\n");
        } catch (IOException e) {
            DebugLog.ended(VmLock.class, "what is kept of a VM's change", e);
        }
    }

    /**
     * Gives it another name while it runs.
     *
     * @param others has whoever looks for it find it by that
     * @throws CommandException if the name is another's
     */
    public void rename(String name, Runnable others) {
        vm = VmStore.of(vm).rename(vm, name, others);
    }

    /** Somebody wants it to end. */
    public void unwanted() {
        try {
            vm.facts(vm.facts().wanted(false));
        } catch (IOException e) {
            DebugLog.ended(VmLock.class, "what is kept of a VM's stop", e);
        }
    }

    /** How it is found out whether it is well, from its first start on. */
    public void check(HealthCheck check) {
        try {
            if (!check.equals(vm.facts().health())) {
                vm.facts(vm.facts().with(check));
            }
        } catch (IOException e) {
            DebugLog.ended(VmLock.class, "what is kept of a VM's health check", e);
        }
    }

    /** One more check has said how it is. */
    public void health(Health now) {
        Health before = vm.health();
        try {
            vm.health(now);
        } catch (IOException e) {
            DebugLog.ended(VmLock.class, "what is kept of a VM's health", e);
        }
        if (before == null || before.status() != now.status()) {
            VmStore.of(vm).journal().note(now.status().text(), vm, null);
        }
    }

    /**
     * Its guest has ended.
     *
     * @param status as that of {@code queztl run}
     * @param outcome how, in two or three words
     * @param commanded whether the status is that of the guest's command
     */
    public void ended(int status, String outcome, boolean commanded) {
        endStatus = status;
        try {
            vm.ended(begun.ended(status, outcome, commanded));
        } catch (IOException e) {
            // Others will say that its process was killed, which is no reason to hide its status.
            DebugLog.ended(VmLock.class, "what is kept of a VM's end", e);
        }
    }

    /** It cannot go on; nothing is kept of that if it had not started, or had ended. */
    public void failed(int status) {
        if (started && endStatus == null) {
            ended(status, "failed", false);
        }
    }

    /** Whether its guest has begun. */
    public boolean isStarted() {
        return started;
    }

    /** Lets others have it. */
    @Override
    public void close() {
        synchronized (HELD) {
            HELD.remove(vm.folder());
            try (FileChannel _ = running.channel()) {
                running.release();
                if (endStatus != null) {
                    VmStore.of(vm).journal().note("end", vm, endStatus);
                }
            } catch (IOException e) {
                // It ends with this process.
            }
        }
    }
}
