package io.queztl.cluster.member;

import io.queztl.base.files.DataFolder;
import io.queztl.base.files.Home;
import io.queztl.base.process.NodeLog;
import io.queztl.linux.ForeignErrors;
import io.queztl.linux.Log;
import io.queztl.linux.Reasons;
import io.queztl.store.cluster.MemberFile;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Notices that the disk with this node's data can no longer be written. A full disk has not failed.
 * One thread calls {@link #step}.
 */
final class DiskProbe {
    private static final Duration INTERVAL = Duration.ofSeconds(1);

    /** The other rounds only open a file, which fails on a read-only disk and writes nothing. */
    private static final int ROUNDS_PER_WRITE = 60;

    private static final int FAILURES = 3;
    private static final long FULL_BYTES = 64L << 20;

    private final Path member;
    private final List<Path> folders;
    private final NodeLog log;
    private volatile @Nullable String problem;
    private int rounds;
    private int failures;

    DiskProbe(Home home, NodeLog log) {
        member = MemberFile.path(home);
        folders = List.of(MemberFile.folder(home), DataFolder.of(home).resolve("vms"));
        this.log = log;
    }

    /** Returns a clause; null while the disk works. */
    @Nullable String problem() {
        return problem;
    }

    /** Probes once, and sleeps. */
    boolean step() throws InterruptedException {
        probe();
        Thread.sleep(INTERVAL);
        return true;
    }

    void probe() {
        String found = tryWriting(++rounds % ROUNDS_PER_WRITE == 0 || failures > 0);
        failures = found == null ? 0 : failures + 1;
        if (failures == FAILURES) {
            problem = found;
            log.warn(
                    "this node's data disk has failed: %s; it takes no VMs, and gives up those with --ha."
                            .formatted(found));
        } else if (found == null && problem != null) {
            problem = null;
            log.accept("this node's data disk works again.");
        }
    }

    private @Nullable String tryWriting(boolean write) {
        boolean suspect =
                !opens(member)
                        || folders.stream()
                                .anyMatch(folder ->
                                        Files.exists(folder) && !Files.isWritable(folder));
        for (Path folder : write || suspect ? folders : List.<Path>of()) {
            Path file = folder.resolve(".probe");
            try (FileChannel channel =
                    FileChannel.open(
                            file,
                            StandardOpenOption.CREATE,
                            StandardOpenOption.WRITE,
                            StandardOpenOption.DELETE_ON_CLOSE)) {
                channel.force(true);
            } catch (NoSuchFileException e) {
                Log.debug(DiskProbe.class, "probing a folder that is not there", e);
            } catch (IOException e) {

                // A process that is out of descriptors can open nothing.
                if (!isFull(folder, e) && opens(Path.of("/dev/null"))) {
                    return "cannot write in %s: %s".formatted(folder, Reasons.of(e));
                }
            }
        }
        return null;
    }

    private static boolean isFull(Path folder, IOException e) {
        long free = folder.toFile().getUsableSpace();
        return ForeignErrors.isFull(e)
                || !ForeignErrors.isDiskFault(e) && free < FULL_BYTES && Files.isWritable(folder);
    }

    private static boolean opens(Path file) {
        try (FileChannel _ = FileChannel.open(file, StandardOpenOption.WRITE)) {
            return true;
        } catch (IOException e) {
            return false;
        }
    }
}
