package io.queztl.cli.image;

import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.base.process.HostIo;
import io.queztl.cli.common.CommandGroup;
import io.queztl.cli.common.Version;
import io.queztl.images.disk.Ceph;
import io.queztl.images.disk.RbdName;
import io.queztl.runner.ExitStatus;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.function.IntConsumer;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code queztl disk}: RBD's own snapshots, clones and locks; its owner adds {@code resize}. */
@Command(
        name = "disk",
        description = {
            "Grows the disks of running VMs, and manages images in Ceph.",
            "An image is named rbd:POOL/IMAGE, and a snapshot rbd:POOL/IMAGE@SNAPSHOT."
                    + " 'queztl image' creates, converts and describes them."
        },
        mixinStandardHelpOptions = true,
        versionProvider = Version.class,
        synopsisSubcommandLabel = "COMMAND")
public final class DiskCommand extends CommandGroup {
    private static final String IMAGE = "rbd:POOL/IMAGE";
    private static final String SNAPSHOT = IMAGE + "@SNAPSHOT";

    private final Ceph ceph;
    private final HostIo io;

    private interface Change {
        void run(IntConsumer percent) throws IOException;
    }

    public DiskCommand(Home home, HostIo io) {
        ceph = new Ceph(home.environment());
        this.io = io;
    }

    /** Reads the name of an image or a snapshot from an argument. */
    static RbdName name(String text) {
        return name(text, RbdName::parse);
    }

    private static RbdName name(String text, Function<String, RbdName> parser) {
        try {
            return parser.apply(text);
        } catch (IllegalArgumentException e) {
            throw new CommandException(ErrorCode.INVALID_ARGUMENT, e.getMessage() + ".", e);
        }
    }

    /** Makes a change, and reports its progress every two seconds. */
    private int change(Change change) {
        long interval = TimeUnit.SECONDS.toNanos(2);
        AtomicLong shown = new AtomicLong(System.nanoTime());
        return ImageCommand.guarded(() -> {
            change.run(percent -> {
                if (System.nanoTime() - shown.get() > interval) {
                    shown.set(System.nanoTime());
                    io.err().println("queztl: " + percent + " % done");
                }
            });
            return ExitStatus.OK;
        });
    }

    @Command(
            name = "ls",
            description = "Lists the images in a pool, or the snapshots of an image.",
            mixinStandardHelpOptions = true)
    int list(
            @Parameters(paramLabel = "rbd:POOL", description = "the pool, or an image")
                    String place,
            @Option(
                            names = "--snapshots",
                            description = "list the snapshots of rbd:POOL/IMAGE, the oldest first")
                    boolean snapshots,
            @Option(names = "--json", description = "print a JSON array") boolean json) {
        RbdName name = snapshots ? name(place) : name(place, RbdName::parsePool);
        return ImageCommand.guarded(() -> {
            Stream<RbdName> found =
                    snapshots
                            ? ceph.describe(name).snapshots().keySet().stream()
                                    .filter(RbdName::isValid)
                                    .map(name::withSnapshot)
                            : ceph.list(name).stream().map(name::withImage);
            List<String> names = found.map(RbdName::toString).toList();
            (json ? List.of(Json.write(names)) : names).forEach(io.lines()::println);
            return ExitStatus.OK;
        });
    }

    @Command(
            name = "snapshot",
            description =
                    "Takes a snapshot of an image. For a running VM, it has what a power cut would leave.",
            mixinStandardHelpOptions = true)
    int snapshot(@Parameters(paramLabel = SNAPSHOT, description = "the snapshot") String snapshot) {
        return change(_ -> ceph.snapshot(name(snapshot)));
    }

    @Command(
            name = "clone",
            description = "Creates an image that shares the data of a snapshot.",
            mixinStandardHelpOptions = true)
    int cloneSnapshot(
            @Parameters(index = "0", paramLabel = SNAPSHOT, description = "the snapshot")
                    String snapshot,
            @Parameters(index = "1", paramLabel = "rbd:POOL/CLONE", description = "the new image")
                    String clone) {
        return change(_ -> ceph.clone(name(snapshot), name(clone)));
    }

    @Command(
            name = "flatten",
            description = "Makes a clone independent of its parent.",
            mixinStandardHelpOptions = true)
    int flatten(@Parameters(paramLabel = IMAGE, description = "the image") String image) {
        return change(percent -> ceph.flatten(name(image), percent));
    }

    @Command(
            name = "rollback",
            description =
                    "Returns an image that is not in use to a snapshot; later writes are lost.",
            mixinStandardHelpOptions = true)
    int rollBack(@Parameters(paramLabel = SNAPSHOT, description = "the snapshot") String snapshot) {
        return change(percent -> ceph.rollBack(name(snapshot), percent));
    }

    @Command(
            name = "rm",
            description =
                    "Deletes a snapshot, or an image that is not in use. Clones go on working.",
            mixinStandardHelpOptions = true)
    int remove(
            @Parameters(paramLabel = IMAGE + "[@SNAPSHOT]", description = "the image or snapshot")
                    String image,
            @Option(names = "--snapshots", description = "delete the image's snapshots with it")
                    boolean snapshots) {
        return change(percent -> ceph.remove(name(image), snapshots, percent));
    }

    @Command(
            name = "unlock",
            description =
                    "Breaks the lock of an image. Ceph blocklists its holder; a VM that still runs on it ends.",
            mixinStandardHelpOptions = true)
    int unlock(@Parameters(paramLabel = IMAGE, description = "the image") String image) {
        RbdName name = name(image).withSnapshot(null);
        return change(_ -> {
            Ceph.Holder holder = ceph.describe(name).holder();
            if (holder == null) {
                io.lines().println(name + " is not locked");
            } else {
                ceph.breakLock(name, holder);
                io.lines().println("broke the lock of " + holder.description());
            }
        });
    }
}
