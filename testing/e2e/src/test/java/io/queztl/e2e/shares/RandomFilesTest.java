package io.queztl.e2e.shares;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.e2e.docker.DockerFixture;
import io.queztl.e2e.shares.CooperationSteps.Step;
import io.queztl.e2e.shares.Workers.End;
import io.queztl.e2e.support.GuestProgram;
import io.queztl.e2e.support.Tool;
import io.queztl.e2e.support.WhenChanged;
import io.queztl.linux.HostFolder;
import io.queztl.testkit.Soak;
import io.queztl.testkit.random.Seeds;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * The host and two containers work in one folder at random. Containers end, files are copied, and
 * the disk fills. The oracle is the host's kernel, with three processes in another folder.
 */
class RandomFilesTest extends DockerFixture {
    private static final int STEPS = Integer.getInteger("queztl.test.steps", 1500);

    /** Only root's oracle can give files away, and only root can mount. */
    private static final boolean ROOT = HostFolder.user() == 0;

    private static final String OWNERS = ROOT ? "owners" : "-";
    private static final String VOLUME = "files";

    /** Where a round's folder is; the seed chooses. */
    private enum Place {
        BIND,
        SMALL_DISK,
        VOLUME
    }

    /** What happens to the containers or the folder, between any two steps. */
    @FunctionalInterface
    private interface Event {
        void happen(int container) throws Exception;
    }

    @Test
    @WhenChanged({"devices.share", "devices.virtio.fs", "docker.copy", "guests.stock", "vmm.boot"})
    void randomSteps_giveTheResultsOfALocalFolder() throws Exception {
        run(compile(), Seeds.seed("RandomFilesTest"), STEPS / 9);
    }

    @Test
    @Soak
    @Timeout(value = 24, unit = TimeUnit.HOURS)
    void newSeeds_giveTheResultsOfALocalFolder() throws Exception {
        Path program = compile();
        long minutes =
                Long.getLong("queztl.files.minutes", Long.getLong("queztl.seed") == null ? 60 : 0);
        Instant end = Instant.now().plus(Duration.ofMinutes(minutes));
        long seed = Seeds.seed("RandomFilesTest");
        do {
            System.out.println("RandomFilesTest: a round with the seed " + seed);
            run(program, seed++, STEPS / 30);
        } while (Instant.now().isBefore(end));
    }

    private Path compile() throws Exception {
        return GuestProgram.compile(
                "file-operations", Files.createDirectory(folder.resolve("tools")));
    }

    /**
     * @param period the number of steps between two events
     */
    private void run(Path program, long seed, int period) throws Exception {
        Place place = Place.values()[Math.floorMod(seed, Place.values().length)];
        Path top = Files.createDirectory(folder.resolve("round-" + seed));
        Path local = Files.createDirectory(top.resolve("local"));
        Path data = Files.createDirectory(top.resolve("data"));
        if (place == Place.VOLUME) {
            done("volume", "create", VOLUME);
            data = Path.of(done("volume", "inspect", "-f", "{{.Mountpoint}}", VOLUME).strip());
        }
        boolean small = place == Place.SMALL_DISK && mountSmallDisk(local) && mountSmallDisk(data);
        String mount = place == Place.VOLUME ? VOLUME : data.toString();
        try (Workers workers = new Workers(this, program, mount, local)) {
            workers.startAll(data);
            new Round(new Random(seed), workers, top, local, small ? data : null).run(period);
            assertHarmless(data.resolve("owned"));
        } finally {
            if (small) {
                Tool.run("umount", "-l", local.toString(), data.toString());
            }
        }
        if (place == Place.VOLUME) {
            done("volume", "rm", VOLUME);
        }
    }

    /** Returns false without root, or before Linux 6.6, whose tmpfs has no attributes of users. */
    private static boolean mountSmallDisk(Path folder) throws Exception {
        String version = System.getProperty("os.version").replaceFirst("(\\d+\\.\\d+).*", "$1.1");
        return Runtime.Version.parse(version).compareTo(Runtime.Version.parse("6.6")) > 0
                && new ProcessBuilder("mount", "-t", "tmpfs", "-osize=24m", "small", "" + folder)
                                .start()
                                .waitFor()
                        == 0;
    }

    private static void assertHarmless(Path folder) throws IOException {
        try (Stream<Path> files = Files.list(folder)) {
            for (Path file : files.filter(Files::isRegularFile).toList()) {
                assertThat((int) Files.getAttribute(file, "unix:mode") & 06000)
                        .as("set-ID bits on the host")
                        .isZero();
            }
        }
    }

    private final class Round {
        private final Random random;
        private final Workers workers;
        private final Path top;
        private final Path local;
        private final CooperationSteps together;
        private final List<Event> events = new ArrayList<>();
        private int eventCount;

        /** While the disk is full, waits until the VMs have let go of deleted files. */
        private Runnable freed = () -> {};

        Round(Random random, Workers workers, Path top, Path local, @Nullable Path small) {
            this.random = random;
            this.workers = workers;
            this.top = top;
            this.local = local;
            together = new CooperationSteps(random);
            for (End how : End.values()) {
                events.add(container -> restart(container, how));
            }
            events.add(this::changeWhilePaused);
            events.add(this::copyIn);
            events.add(this::copyOut);
            if (small != null) {
                events.add(_ -> fillDisk(small));
            }
        }

        void run(int period) throws Exception {
            // Random steps seldom have one process write the file that another keeps.
            workers.compare(0, "write /kept -");
            workers.compare(1, "keep /kept -");
            for (String way : SingleSteps.WAYS) {
                workers.compare(SingleSteps.WAYS.indexOf(way) % 2 * 2, "write /kept " + way);
                workers.compare(1, "pages " + way + " -");
            }
            for (Step step : together.setUp()) {
                workers.compare(step);
            }
            for (int step = 1; step <= STEPS; step++) {
                singleSteps(step % 2 == 0);
                if (step % 25 == 0 || step % period == 0) {
                    cooperate(step % period == 0);
                }
            }
        }

        private void singleSteps(boolean alsoSettled) throws Exception {
            int who = random.nextInt(Workers.COUNT);
            workers.compare(who, SingleSteps.any(random, who > 0));
            freed.run();
            if (alsoSettled) {
                String change = SingleSteps.changeOfSettledFile(random);
                workers.compare(who, change);
                freed.run();
                for (int container = 1; container < Workers.COUNT; container++) {
                    workers.compare(container, "stat " + change.split(" ", -1)[1] + " -");
                    workers.compare(container, "stat " + SingleSteps.settledFile(random) + " -");
                }
            }
        }

        /** An event concerns the container that has made the last step, if one has. */
        private void cooperate(boolean withEvent) throws Exception {
            List<Step> steps = together.next();
            int interrupted = withEvent ? random.nextInt(steps.size()) : -1;
            for (int i = 0; i < steps.size(); i++) {
                workers.compare(steps.get(i));
                if (i == interrupted) {
                    int who = steps.get(i).calls().getLast().who();
                    nextEvent().happen(who > 0 ? who : anyContainer());
                }
            }
            if (withEvent) {
                workers.compare(anyContainer(), "tree / " + OWNERS);
            }
        }

        private int anyContainer() {
            return random.nextInt(1, Workers.COUNT);
        }

        /** Each kind happens once before any is repeated. */
        private Event nextEvent() {
            if (eventCount % events.size() == 0) {
                Collections.shuffle(events, random);
            }
            return events.get(eventCount++ % events.size());
        }

        private void restart(int container, End how) throws Exception {
            workers.end(container, how);
            // What the container has held is free at once.
            workers.compare(0, "try-lock /held " + random.nextInt(10_000));
            if (how != End.REMOVE && random.nextBoolean()) {
                copyOut(container);
            }
            workers.start(container);
            workers.compare(container, "map /mapped " + random.nextInt(10_000));
        }

        /** The container's next line is already waiting when it resumes. */
        private void changeWhilePaused(int container) throws Exception {
            String look =
                    "pages " + SingleSteps.WAYS.get(random.nextInt(SingleSteps.WAYS.size())) + " -";
            workers.compare(container, "keep /kept -");
            workers.compare(container, look);
            workers.pause(container);
            workers.compare(0, "write /kept " + random.nextInt(10_000));
            workers.resume(container, look);
        }

        /** Docker replaces the file by a new one. */
        private void copyIn(int container) throws Exception {
            String path = random.nextBoolean() ? SingleSteps.settledFile(random) : "/f";
            Path source = Files.createTempFile(top, "in", "");
            Files.writeString(source, "copy-" + random.nextInt(10_000));
            int mode = 0600 | random.nextInt(64);
            Files.setAttribute(source, "unix:mode", mode);
            workers.note("copy to " + Workers.name(container) + ":" + path);
            done("cp", source.toString(), Workers.name(container) + ":/data" + path);
            Path target = local.resolve(path.substring(1));
            Files.deleteIfExists(target);
            Files.setAttribute(Files.copy(source, target), "unix:mode", mode);
            workers.compare(random.nextInt(Workers.COUNT), "read " + path + " -");
        }

        private void copyOut(int container) throws Exception {
            List<String> names =
                    Stream.of("owned", "team", "a", "b", "c")
                            .filter(name -> Files.exists(local.resolve(name)))
                            .toList();
            String name = names.get(random.nextInt(names.size()));
            Path target = Files.createTempDirectory(top, "out");
            Path archive = target.resolve("archive");
            ProcessBuilder copy = builder("cp", Workers.name(container) + ":/data/" + name, "-");
            assertThat(copy.redirectOutput(archive.toFile()).start().waitFor()).isZero();
            Tool.run(
                    "tar",
                    "-xpf",
                    archive.toString(),
                    "--numeric-owner",
                    "--xattrs-include=security.capability",
                    "-C",
                    target.toString());
            workers.compare("tree /" + name + " " + OWNERS, target, local);
        }

        private void fillDisk(Path disk) throws Exception {
            freed =
                    () ->
                            await("the space of deleted files")
                                    .until(() -> freeBytes(disk) == freeBytes(local));
            freed.run();
            workers.compare(random.nextInt(Workers.COUNT), "fill /fill -");
            for (int left = random.nextInt(20, 100); left > 0; left--) {
                singleSteps(random.nextBoolean());
            }
            workers.compare(random.nextInt(Workers.COUNT), "unlink /fill -");
            freed = () -> {};
        }

        private static long freeBytes(Path disk) throws IOException {
            return Files.getFileStore(disk).getUsableSpace();
        }
    }
}
