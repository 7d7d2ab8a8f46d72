package io.queztl.e2e.docker;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.MINUTES;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.queztl.e2e.daemon.RunningDaemon;
import io.queztl.e2e.support.LocalRegistry;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.OwnFoldersFixture;
import io.queztl.e2e.support.SharedCache;
import io.queztl.e2e.support.SharedImage;
import io.queztl.e2e.support.Tool;
import io.queztl.testkit.LongTest;
import io.queztl.testkit.random.Seeds;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Random;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The engine's images at extreme sizes, and through kills and a full disk. */
@LongTest
@SuppressWarnings("NullAway.Init")
class ImageStoreStressTest extends OwnFoldersFixture {
    private static final int ROUNDS = Integer.getInteger("queztl.test.rounds", 9);
    private static final String SUM = "cd /d && cat * | busybox md5sum";
    private static final String ROOM = "8g";

    private enum Fault {
        KILLED_DAEMON,
        KILLED_CLIENT,
        FULL_DISK
    }

    /** Holds the engine's data and cache folders. */
    private Path disk;

    private Path context;
    private RunningDaemon daemon;
    private LocalRegistry registry;
    private String base;

    @BeforeEach
    void start() throws Exception {
        disk = Files.createDirectory(folder.resolve("disk"));
        context = Files.createDirectory(folder.resolve("context"));
        ProcessBuilder mount =
                new ProcessBuilder("mount", "-ttmpfs", "-osize=" + ROOM, "none", disk.toString());
        registry = LocalRegistry.start(folder);
        assumeTrue(Tool.result(mount).status() == 0, "only root may mount a tmpfs");
        SharedCache.folder("debian", disk);
        startDaemon();
        base = SharedImage.name();
        docker("pull", "-q", base);
    }

    @AfterEach
    void stop() throws Exception {
        registry.close();
        OwnFolders.endProcesses(folder);
        Tool.result(new ProcessBuilder("umount", "--lazy", disk.toString()));
    }

    @Test
    void imageOf125Layers_isBuiltPushedPulledAndRun() throws Exception {
        String name = registry.host() + "/deep:1";
        StringBuilder steps = new StringBuilder();
        for (int layer = 2; layer < 125; layer++) {
            Files.writeString(context.resolve("f" + layer), layer + "\n");
            steps.append("COPY f%d /d/\n".formatted(layer));
        }
        docker(build(name, steps + "RUN busybox rm /d/f2 && echo changed >/d/f3\n"));
        docker("push", "-q", name);
        remove(name);
        docker("pull", "-q", name);

        assertThat(docker("inspect", "-f", "{{len .RootFS.Layers}}", name)).isEqualTo("125");
        assertThat(docker("run", "--rm", name, "sh", "-c", "ls /d | wc -l; cat /d/f3 /d/f124"))
                .isEqualTo("122\nchanged\n124");
    }

    @Test
    void imageOf300000Files_isBuiltOnPushedPulledAndRun() throws Exception {
        try (TarArchiveOutputStream tar =
                new TarArchiveOutputStream(
                        new BufferedOutputStream(
                                Files.newOutputStream(context.resolve("many.tar"))))) {
            for (int file = 0; file < 300_000; file++) {
                // Half of them are in one folder.
                int parent = file % 2 == 0 ? 0 : file / 100;
                TarArchiveEntry entry = new TarArchiveEntry("%d/%d".formatted(parent, file));
                byte[] content = (file + "\n").getBytes(StandardCharsets.UTF_8);
                entry.setSize(content.length);
                tar.putArchiveEntry(entry);
                tar.write(content);
                tar.closeArchiveEntry();
            }
        }
        String name = registry.host() + "/wide:1";
        docker(build(name, "ADD many.tar /d/\nRUN busybox rm /d/0/2\n"));
        docker("push", "-q", name);
        remove(name);
        docker("pull", "-q", name);

        String look = "busybox find /d -type f | wc -l; cat /d/0/299998 /d/2999/299999";
        assertThat(docker("run", "--rm", name, "sh", "-c", look))
                .isEqualTo("299999\n299998\n299999");
    }

    @Test
    void interruptedPullsBuildsAndLoads_leaveOtherImagesWhole_andCanBeRepeated() throws Exception {
        Random random = new Random(Seeds.seed("ImageStoreStressTest"));
        for (String file : List.of("a", "b", "c", "d")) {
            byte[] content = new byte[16 << 20];
            random.nextBytes(content);
            Files.write(context.resolve(file), content);
        }
        // It shares its lower layers with the image that is interrupted.
        docker(build("kept", "COPY a /d/\nCOPY b /d/\n"));
        String kept = sum("kept");
        String name = registry.host() + "/new:1";
        String archive = folder + "/new.tar";
        List<String[]> jobs =
                List.of(
                        build(name, "COPY a /d/\nCOPY c /d/\nRUN cat /d/c >/d/e\nCOPY d /d/\n"),
                        new String[] {"pull", name},
                        new String[] {"load", "-i", archive});
        docker(jobs.getFirst());
        String whole = sum(name);
        docker("push", "-q", name);
        docker("save", "-o", archive, name);
        remove(name);
        long clean = bytesOfImages();

        for (int round = 0; round < ROUNDS; round++) {
            String[] job = jobs.get(round % jobs.size());
            Fault fault = Fault.values()[round / jobs.size() % Fault.values().length];
            Instant start = Instant.now();
            docker(job);
            long millis = random.nextLong(Duration.between(start, Instant.now()).toMillis());
            assertThat(sum(name)).isEqualTo(whole);
            remove(name);

            System.out.printf("%s of %s after %d ms%n", fault, job[0], millis);
            boolean acknowledged = interrupt(job, fault, millis);
            assertThat(sum("kept")).isEqualTo(kept);
            if (acknowledged || !docker("images", "-q", name).isEmpty()) {
                assertThat(sum(name)).isEqualTo(whole);
            }
            docker(job);
            assertThat(sum(name)).isEqualTo(whole);
            remove(name);
        }
        assertThat(docker("ps", "-aq")).isEmpty();
        assertThat(bytesOfImages()).isLessThan(clean + (1 << 20));
    }

    @Test
    void stepThatFillsTheDisk_failsTheBuild() throws Exception {
        resize(Long.toString(usedBytes() + (700L << 20)));
        String step = "RUN busybox yes | busybox head -c 1000000000 >/large; busybox sync\n";
        assertThat(Tool.result(client(build("large", step))).err())
                .contains("the host's disk is full");
        assertThat(docker("ps", "-aq")).isEmpty();
    }

    /** Injects a fault into a job, repairs it, and returns whether the job has succeeded. */
    private boolean interrupt(String[] job, Fault fault, long millis) throws Exception {
        Path log = folder.resolve("client.log");
        Process client = client(job).redirectErrorStream(true).redirectOutput(log.toFile()).start();
        client.waitFor(millis, MILLISECONDS);
        switch (fault) {
            case KILLED_DAEMON -> daemon.kill();
            case KILLED_CLIENT -> client.destroyForcibly();
            case FULL_DISK -> fillDisk();
        }
        assertThat(client.waitFor(10, MINUTES)).as("the client ends").isTrue();
        if (fault == Fault.KILLED_DAEMON) {
            startDaemon();
        } else if (fault == Fault.FULL_DISK) {
            resize(ROOM);
            if (client.exitValue() != 0) {
                assertThat(log).content().containsPattern("disk is full|free space|No space left");
            }
        }
        return client.exitValue() == 0;
    }

    /** A tmpfs refuses a size below what it holds, and that grows meanwhile. */
    private void fillDisk() throws Exception {
        for (long spare = 0; ; spare = 2 * spare + 4096) {
            if (resize(Long.toString(usedBytes() + spare))) {
                return;
            }
        }
    }

    private long usedBytes() {
        return disk.toFile().getTotalSpace() - disk.toFile().getFreeSpace();
    }

    private boolean resize(String size) throws Exception {
        ProcessBuilder mount = new ProcessBuilder("mount", "-oremount,size=" + size, "" + disk);
        return Tool.result(mount).status() == 0;
    }

    /** Includes the work folders and the build cache. */
    private long bytesOfImages() throws Exception {
        String sizes =
                Tool.run(
                        "sh",
                        "-c",
                        "cd \"$0\" && du -scb queztl/images queztl/runs data/queztl/images",
                        "" + disk);
        return Long.parseLong(sizes.lines().toList().getLast().split("\t", -1)[0]);
    }

    private void startDaemon() throws IOException {
        ProcessBuilder command = RunningDaemon.command(own);
        command.environment().put("XDG_CACHE_HOME", disk.toString());
        command.environment().put("XDG_DATA_HOME", disk + "/data");
        daemon = RunningDaemon.start(command, folder);
    }

    /** Writes a Dockerfile, and returns the arguments that build it. */
    private String[] build(String name, String steps) throws IOException {
        Path file = Files.createTempFile(context, "Dockerfile", "");
        Files.writeString(file, "FROM " + base + "\n" + steps);
        return new String[] {"build", "-f", file.toString(), "-t", name, context.toString()};
    }

    private String sum(String image) throws Exception {
        return docker("run", "--rm", "--pull=never", image, "sh", "-c", SUM);
    }

    private void remove(String image) throws Exception {
        docker("rmi", image);
        docker("image", "prune", "-f");
        docker("builder", "prune", "-af");
    }

    private ProcessBuilder client(String... arguments) throws Exception {
        String host = "unix://" + folder.resolve("queztl/docker-engine");
        return DockerFixture.client(host, folder, arguments);
    }

    private String docker(String... arguments) throws Exception {
        return Tool.run(client(arguments)).strip();
    }
}
