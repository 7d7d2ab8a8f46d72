package io.queztl.docker.build;

import io.queztl.api.spec.HealthCheckSpec;
import io.queztl.api.spec.ImageConfig;
import io.queztl.docker.container.Container;
import io.queztl.docker.container.Containers;
import io.queztl.docker.container.StreamRoutes;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.http.Fields;
import io.queztl.docker.image.StoredImages;
import io.queztl.guests.oci.Account;
import io.queztl.guests.oci.BuildDisks;
import io.queztl.guests.oci.ImageStore;
import io.queztl.store.vm.OutputLog;
import io.queztl.store.vm.OutputReader;
import io.queztl.store.vm.PendingFiles;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * Runs the programs of a build, each in a VM of its own, which is a container as long as it runs.
 */
public final class BuildVm {
    /** Says which build a container is of, so that it does not outlive that. */
    public static final String LABEL = "io.queztl.build";

    /** Docker's builder shows standard error between these two. */
    private static final String RED = "\033[91m";

    private static final String PLAIN = "\033[0m";

    private final Containers containers;
    private final BuildDisks disks;
    private final Build.Say say;

    BuildVm(Containers containers, BuildDisks disks, Build.Say say) {
        this.containers = containers;
        this.disks = disks;
        this.say = say;
    }

    /** No image: the disk of a VM is a step's, and all else is said by who runs it. */
    private static StoredImages.Stored plain(Path disk) {
        ImageConfig config =
                new ImageConfig(
                        List.of(),
                        List.of(),
                        Map.of(),
                        "/",
                        "",
                        List.of(),
                        List.of(),
                        List.of(),
                        HealthCheckSpec.NONE);
        Account root = new Account(0, 0, List.of(), "/root");
        return new StoredImages.Stored(
                "",
                List.of(),
                new ImageStore.Image("build", "", disk, config, root, 0),
                new Fields(Map.of()));
    }

    /**
     * Runs one.
     *
     * @param disk which the program finds, and does not change
     * @param archives unpacked before
     * @param wanted as of a container: {@code Cmd}, {@code Env}, {@code User} and the like
     * @return what it has left
     */
    BuildDisks.Disk run(
            BuildDisks.Disk disk, List<Path> archives, Map<String, @Nullable Object> wanted)
            throws DockerException, IOException, InterruptedException {
        Map<String, @Nullable Object> body = new LinkedHashMap<>(wanted);
        body.put("Entrypoint", List.of(""));
        // The image would keep any other name in its /etc/hosts.
        body.put("Hostname", "localhost");
        body.put("Labels", Map.of(LABEL, disks.name()));
        Container container =
                containers.create(
                        "",
                        plain(Path.of(disks.config(disk).location())),
                        new Fields(body),
                        folder -> {
                            disks.lend(disk, folder);
                            ImageStore.keepPlain(folder);
                        });
        try {
            for (Path each : archives) {
                try (InputStream in = Files.newInputStream(each)) {
                    PendingFiles.add(container.vm(), "/", in);
                }
            }
            say.text(" ---> Running in %s\n".formatted(container.id().substring(0, 12)));
            int status = run(container);
            if (status != 0) {
                String words = String.join(" ", container.config().texts("Cmd"));
                throw new DockerException(
                        DockerException.FAILED,
                        "The command '%s' returned a non-zero code: %d".formatted(words, status),
                        status);
            }
            return disks.take(container.vm().folder(), disk);
        } finally {
            boolean interrupted = Thread.interrupted(); // else it would not be deleted
            containers.remove(container, true);
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    /** Starts it, and tells what it prints until it ends. */
    private int run(Container container) throws DockerException, IOException, InterruptedException {
        containers.start(container);
        AtomicBoolean over = new AtomicBoolean();
        AtomicInteger status = new AtomicInteger();
        Thread end =
                Thread.ofVirtual()
                        .name("queztl-docker-build")
                        .start(() -> {
                            try {
                                status.set(containers.awaitEnd(container.vm(), 0));
                            } catch (InterruptedException e) {
                                Thread.currentThread().interrupt();
                            }
                            over.set(true);
                        });
        try (OutputReader reader = new OutputReader(OutputLog.file(container.vm()))) {
            StreamRoutes.follow(
                    reader,
                    over,
                    frame -> {
                        String text = new String(frame.data(), StandardCharsets.UTF_8);
                        say.text(frame.kind() == OutputLog.Kind.ERRORS ? RED + text + PLAIN : text);
                    });
        }
        end.join();
        return status.get();
    }
}
