package io.queztl.e2e.snapshots;

import static org.assertj.core.api.Assertions.assertThat;

import io.queztl.api.control.Operation;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.e2e.support.GuestProgram;
import io.queztl.e2e.support.Modes;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.emulator.ExecutionMode;
import io.queztl.guests.debian.DebianImage;
import io.queztl.images.ext4.Ext4Writer;
import io.queztl.images.tree.FileTree;
import io.queztl.images.tree.Spool;
import io.queztl.limits.Ports;
import io.queztl.store.snapshot.SnapshotManifest;
import io.queztl.testkit.LongTest;
import io.queztl.testkit.Prerequisites;
import io.queztl.testkit.Soak;
import io.queztl.testkit.random.Seeds;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.UUID;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Guests at work are saved at random moments while they run; their processes are killed, and others
 * go on from there, in whatever way these run guest code. What the guests compute must be what it
 * would have been otherwise, and what they have on disk whole.
 */
@LongTest
@Timeout(7200)
class MomentsTest {
    private static final int DISK = 2;

    @TempDir Path folder = Path.of("");
    private OwnFolders own = new OwnFolders(folder);
    private final List<MovedVm> started = new ArrayList<>();
    private final Random random = new Random(Seeds.seed("MomentsTest"));
    private List<ExecutionMode> modes = Modes.wanted().toList();

    @BeforeEach
    void useFolder() {
        own = new OwnFolders(folder);
    }

    @AfterEach
    void killAll() throws Exception {
        for (MovedVm vm : started) {
            vm.kill();
        }
    }

    private MovedVm vm(String name, MomentsWork work, String... arguments) throws Exception {
        boolean alone = !List.of(arguments).contains("debian");
        MovedVm vm = new MovedVm(name, own, work, alone);
        started.add(vm);
        // Debian's services have to come up in time on a busy host: the last one is the quickest.
        vm.start(alone ? mode() : modes.getLast(), arguments);
        return vm;
    }

    private ExecutionMode mode() {
        return modes.get(random.nextInt(modes.size()));
    }

    /** How many: what {@code -Dqueztl.moments=N} says, or so many. */
    private static int moments(int usual) {
        return Integer.getInteger("queztl.moments", usual);
    }

    private void sleep(int most) throws InterruptedException {
        Thread.sleep(random.nextInt(most));
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 4})
    @Soak
    void guestThatComputes_goesOnAsIfNothingWas(int cpus) throws Exception {
        Path tools = GuestProgram.installed("/usr/bin/sqlite3", folder);
        Path program = GuestProgram.compile("moments", folder);
        Path disk = disk();
        String script =
                "tar xf /dev/vda -C /; cat /dev/vdb >%1$s; chmod +x %1$s\n"
                                .formatted(MomentsWork.PROGRAM)
                        + "mkdir -p /mnt; mount -t ext4 /dev/vdc /mnt\n"
                        + MomentsWork.COMPUTE;
        try (MomentsWork work = new MomentsWork(program)) {
            MovedVm vm =
                    vm(
                            "a",
                            work,
                            "run",
                            "--agent",
                            "--cpus=" + cpus,
                            "--memory=256M",
                            "--disk=" + tools + ",format=raw,ro",
                            "--disk=" + program + ",format=raw,ro",
                            "--disk=" + disk + ",format=raw",
                            "--exec",
                            script);
            vm.await("db ");
            move(vm, new CountedMoments(folder), moments(45), DISK);
            vm.await("db ");
            vm.await("chain1 ");
            own.done("exec", "a", "touch", "/tmp/stop");
            vm.await(MomentsWork.UNMOUNTED);
            SavedDisk.check(own.snapshot(vm.save()), DISK, false);
            own.done("exec", "a", "rm", "/tmp/stop");
            assertThat(vm.end()).isZero();
        }
    }

    /**
     * Has a VM go from process to process.
     *
     * @param count told of each time
     * @param disk the one with a file system that its guest writes
     */
    private void move(MovedVm vm, CountedMoments count, int moments, int disk) throws Exception {
        for (int i = 1; i <= moments; i++) {
            sleep(2500);
            String snapshot = vm.save();
            count.at(snapshot);
            sleep(300);
            vm.kill();
            assertThat(SnapshotManifest.faults(own.snapshot(snapshot), new Home(Map.of())))
                    .isEmpty();
            SavedDisk.check(own.snapshot(snapshot), disk, true);
            vm.restore(mode());
            count.passed();
        }
    }

    /**
     * The same in Debian, whose services are disturbed as little. It also talks to a guest that
     * stays where it is, by TCP: each time that connection ends for both, and what it has brought
     * by then is whole and in order. With {@code -Dqueztl.moments.folder=FOLDER} the VM and the
     * count stay there, and the next run goes on from both.
     */
    @ParameterizedTest
    @ValueSource(ints = {1, 4})
    @Soak
    void debian_goesOnAsIfNothingWas(int cpus) throws Exception {
        Prerequisites.require(
                Files.exists(Path.of("/usr/bin/mmdebstrap")), "mmdebstrap is not installed");
        // To compile all of Debian before it runs takes so long that its watchdogs bite.
        modes = modes.stream().filter(mode -> mode != ExecutionMode.TRANSLATOR).toList();
        String kept = System.getProperty("queztl.moments.folder");
        if (kept != null) {
            own = new OwnFolders(Files.createDirectories(Path.of(kept, "cpus-" + cpus)));
        }
        CountedMoments count = new CountedMoments(own.folder());
        Path program = GuestProgram.compile("moments", folder);
        try (MomentsWork work = new MomentsWork(program)) {
            int port = port();
            MovedVm _ =
                    vm(
                            "b",
                            work,
                            "run",
                            "--memory=128M",
                            "--publish=127.0.0.1:%d:5000".formatted(port),
                            "--disk=" + program + ",format=raw,ro",
                            "--exec",
                            GuestProgram.install("moments") + MomentsWork.PROGRAM + " serve");
            MovedVm vm =
                    count.snapshot().isEmpty()
                            ? debian(work, program, port, cpus)
                            : goOn(work, count);
            vm.await("db ");
            vm.await("stream ");
            move(vm, count, moments(10), DISK + 1);
            vm.await("db ");
            vm.await("stream ");
            vm.await("chain1 ");
            String look =
                    "systemctl list-units --state=failed --plain --no-legend; dmesg"
                            + " | grep -E 'EXT4-fs error|I/O error|Oops|unable to|protection fault'";
            assertThat(own.run("exec", "a", "sh", "-c", look).out())
                    .as(
                            "%s",
                            own.run("exec", "a", "journalctl", "-n", "40", "-o", "short-monotonic")
                                    .out())
                    .isEmpty();
            SavedDisk.checkDebian(own.snapshot(count.snapshot()), folder);
            own.done("exec", "a", "touch", "/tmp/stop");
            vm.await(MomentsWork.UNMOUNTED);
        }
    }

    /** Where the host leads to the guest that stays: the same as in the run before. */
    private int port() throws IOException {
        Path file = own.folder().resolve("moments.port");
        if (!Files.exists(file)) {
            Files.writeString(file, String.valueOf(Ports.reserve()));
        }
        return Integer.parseInt(Files.readString(file));
    }

    private MovedVm debian(MomentsWork work, Path program, int port, int cpus) throws Exception {
        // Else the VM would be waited for while its disk is built.
        DebianImage _ =
                DebianImage.obtain(CacheFolder.of(new Home(System.getenv())), System.out::println);
        Path tools = GuestProgram.installed("/usr/bin/sqlite3", folder);
        MovedVm vm =
                vm(
                        "a",
                        work,
                        "run",
                        "--agent",
                        "--cpus=" + cpus,
                        "--memory=512M",
                        "--net=user,host-access=loopback",
                        "--disk=" + tools + ",format=raw,ro",
                        "--disk=" + program + ",format=raw,ro",
                        "--disk=" + disk() + ",format=raw",
                        "debian");
        vm.patience("the agent").until(() -> own.run("exec", "a", "true").status() == 0);
        own.done("exec", "-d", "a", "sh", "-c", MomentsWork.inDebian(port));
        return vm;
    }

    private MovedVm goOn(MomentsWork work, CountedMoments count) throws Exception {
        MovedVm vm = new MovedVm("a", own, work, false);
        started.add(vm);
        vm.restore(mode(), count.snapshot());
        return vm;
    }

    private Path disk() throws Exception {
        Path disk = folder.resolve("disk");
        try (Spool spool = Spool.in(folder, 1 << 20)) {
            Ext4Writer.write(new FileTree(spool), disk, 32 << 20, new UUID(1, 2), "x", 0);
        }
        return disk;
    }

    /** Both are saved while they stand, since neither may know more than the other has said. */
    @Test
    void guestsThatTalk_goOnAsIfNothingWas() throws Exception {
        Path program = GuestProgram.compile("moments", folder);
        try (MomentsWork work = new MomentsWork(program)) {
            MovedVm answers = talker("a", "10.1.0.1", "echo", program, work);
            MovedVm asks = talker("b", "10.1.0.2", "stream 10.1.0.1", program, work);
            List<MovedVm> both = List.of(answers, asks);
            asks.await("stream ");
            int moments = moments(10);
            for (int i = 1; i <= moments; i++) {
                sleep(2000);
                for (MovedVm vm : both) {
                    vm.ask(new Operation.Pause());
                }
                for (MovedVm vm : both) {
                    vm.save();
                }
                for (MovedVm vm : both) {
                    vm.ask(new Operation.Resume());
                }
                sleep(300);
                for (MovedVm vm : both) {
                    vm.kill();
                }
                for (MovedVm vm : both) {
                    vm.restore(mode());
                }
                asks.await("stream ");
            }
        }
    }

    private MovedVm talker(
            String name, String address, String work, Path program, MomentsWork judge)
            throws Exception {
        return vm(
                name,
                judge,
                "run",
                "--memory=128M",
                "--net=switch",
                "--disk=" + program + ",format=raw,ro",
                "--exec",
                GuestProgram.install("moments")
                        + "ip addr add %s/24 dev eth0; %s %s"
                                .formatted(address, MomentsWork.PROGRAM, work));
    }
}
