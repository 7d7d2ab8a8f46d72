package io.queztl.store.vm;

import io.queztl.api.migration.MigrationIds;
import io.queztl.api.migration.MigrationStatus;
import io.queztl.linux.DurableFiles;
import io.queztl.linux.Sha256;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.time.Duration;
import java.util.HexFormat;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * What a migration records in a VM's folder, besides its {@link Place} ({@code
 * docs/formats/vms.md}).
 *
 * <p>The <em>verdict</em> says whether the guest has run at the target. It is a symbolic link, so
 * that creating it is atomic and takes microseconds: the target's runner creates it right before
 * the vCPUs start, unless a process that gave up on the migration has created it first.
 */
public final class MigrationFiles {
    /** The files that describe the current run. */
    public static final List<String> RUN = List.of(StoredVm.RUN, StoredVm.HEALTH, Restarts.FILE);

    /** The file that is locked while a command starts a runner for the VM. */
    public static final String STARTING = "starting";

    private static final String STATUS = "migration.json";
    private static final String TARGET_LOG = "incoming.log";
    private static final String VERDICT = ".verdict-";
    private static final Path RAN = Path.of("ran");
    private static final Path ABORTED = Path.of("aborted");

    private static final List<String> OF_THIS_NODE =
            List.of(VmLock.LOCK, STARTING, IncomingLock.FILE, TARGET_LOG, StoredVm.PLACE, STATUS);

    private static final Duration KILL_TIMEOUT = Duration.ofSeconds(30);
    private static final int POLL_MILLIS = 10;

    private final StoredVm vm;

    private MigrationFiles(StoredVm vm) {
        this.vm = vm;
    }

    /** Returns the files of a VM. */
    public static MigrationFiles of(StoredVm vm) {
        return new MigrationFiles(vm);
    }

    /** Returns whether a path within a VM's folder has a meaning on its own node only. */
    public static boolean isOfThisNode(String relativePath) {
        return relativePath.startsWith(".") || OF_THIS_NODE.contains(relativePath);
    }

    /** Returns the standard error of a target's runner until the guest has arrived. */
    public Path targetLog() {
        return vm.folder().resolve(TARGET_LOG);
    }

    /** Returns a hash of the VM's name and of the files that users change. */
    public String revision() throws IOException {
        MessageDigest hash = Sha256.create();
        hash.update(vm.title().getBytes(StandardCharsets.UTF_8));
        for (String name : List.of(StoredVm.METADATA, StoredVm.DESCRIPTION, StoredVm.CONTAINER)) {
            Path file = vm.folder().resolve(name);
            hash.update(Files.exists(file) ? Files.readAllBytes(file) : new byte[0]);
        }
        return HexFormat.of().formatHex(hash.digest());
    }

    // ---- source

    /** Records how a migration has ended, for callers that ask after its source has exited. */
    public void record(MigrationStatus status) {
        try {
            VmFile.writeUnsynced(vm.folder().resolve(STATUS), status);
        } catch (IOException e) {
            vm.warn(
                    MigrationFiles.class,
                    "cannot record the result of its migration",
                    e,
                    "commands may report another; check the data folder's disk");
        }
    }

    /** Returns what was recorded of a migration, or null. */
    public @Nullable MigrationStatus recorded(String migration) {
        try {
            MigrationStatus last = VmFile.read(vm.folder().resolve(STATUS), MigrationStatus.class);
            return last.migration().equals(migration) ? last : null;
        } catch (IOException e) {
            return null;
        }
    }

    /** Returns whether another process has the VM's own lock, unlike a target that still waits. */
    public boolean hasSource() {
        return VmLock.isLocked(vm.folder().resolve(VmLock.LOCK));
    }

    /** Marks the folder as left, or as here again, unless another migration has set its place. */
    public void finish(String migration, boolean ran) throws IOException {
        Place place = vm.place();
        boolean source = place.state() == Place.State.LEAVING || place.state() == Place.State.LEFT;
        Place next =
                ran
                        ? place.with(Place.State.LEFT)
                        : new Place(place.epoch(), Place.State.HERE, null);
        if (source && migration.equals(place.migration()) && !next.equals(place)) {
            vm.place(next);
        }
    }

    // ---- target

    private Path verdict(String migration) {
        return vm.folder().resolve(VERDICT + MigrationIds.checked(migration));
    }

    /** Returns whether a migration has a verdict. */
    public boolean isDecided(String migration) {
        return Files.isSymbolicLink(verdict(migration));
    }

    /**
     * Decides that the guest runs here. {@link #settle} makes that durable.
     *
     * @return false if the migration has been aborted
     */
    public boolean claim(String migration) throws IOException {
        return decide(migration, RAN);
    }

    private boolean decide(String migration, Path proposal) throws IOException {
        try {
            Files.createSymbolicLink(verdict(migration), proposal);
            return proposal.equals(RAN);
        } catch (FileAlreadyExistsException e) {
            return Files.readSymbolicLink(verdict(migration)).equals(RAN);
        }
    }

    /**
     * Returns whether the guest has run here, durably. If it has, the folder is here from now on.
     * If not, it never will, and the runner that waits for it is killed.
     */
    public boolean settle(String migration) throws IOException, InterruptedException {
        boolean ran;
        try {
            ran = decide(migration, ABORTED);
        } catch (IOException e) {
            // On a full disk, the death of the runner has to stand in for the verdict.
            kill(migration);
            if (!isDecided(migration)) {
                return false;
            }
            ran = decide(migration, ABORTED);
        }
        DurableFiles.syncFolder(vm.folder());
        if (ran) {
            arrive(migration);
        } else {
            kill(migration);
        }
        return ran;
    }

    private void arrive(String migration) throws IOException {
        Place place = vm.place();
        if (place.state() != Place.State.ARRIVING) {
            return;
        }
        for (Path file :
                List.of(
                        vm.log(),
                        LogMarks.file(vm.log()),
                        OutputLog.file(vm),
                        vm.folder().resolve(StoredVm.RUN))) {
            if (Files.exists(file)) {
                DurableFiles.sync(file);
            }
        }
        vm.place(new Place(place.epoch(), Place.State.HERE, migration));
    }

    private void kill(String migration) throws IOException, InterruptedException {
        IncomingLock.Holder holder = IncomingLock.holder(vm);
        if (holder == null || !holder.migration().equals(migration)) {
            return;
        }
        holder.process().destroyForcibly();
        long deadline = System.nanoTime() + KILL_TIMEOUT.toNanos();
        while (holder.equals(IncomingLock.holder(vm))) {
            if (System.nanoTime() - deadline > 0) {
                throw new IOException("process %d does not end".formatted(holder.process().pid()));
            }
            TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
        }
        // A process that exits releases the locks of its disks after this one.
        TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
    }

    /** Deletes the verdicts of earlier migrations within this node. Their sources have ended. */
    public void deleteOldVerdicts() throws IOException {
        try (DirectoryStream<Path> all = Files.newDirectoryStream(vm.folder(), VERDICT + "*")) {
            for (Path file : all) {
                String id = String.valueOf(file.getFileName()).substring(VERDICT.length());
                if (MigrationIds.isSameNode(id)) {
                    Files.deleteIfExists(file);
                }
            }
        }
    }
}
