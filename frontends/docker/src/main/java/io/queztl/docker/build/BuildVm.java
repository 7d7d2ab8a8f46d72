package io.queztl.docker.build;

import io.queztl.api.spec.HealthCheckSpec;
import io.queztl.api.spec.ImageConfig;
import io.queztl.base.CommandException;
import io.queztl.base.DebugLog;
import io.queztl.base.json.JsonObject;
import io.queztl.docker.container.Container;
import io.queztl.docker.container.Containers;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.image.StoredImages;
import io.queztl.docker.stream.StreamRoutes;
import io.queztl.guests.oci.Account;
import io.queztl.guests.oci.BuildDisks;
import io.queztl.guests.oci.ImageStore;
import io.queztl.store.vm.OutputLog;
import io.queztl.store.vm.OutputReader;
import io.queztl.store.vm.PendingFiles;
import io.queztl.vmm.config.DiskConfig;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Runs each command of a build in a temporary container. */
public final class BuildVm {
    /** Names the build that a container belongs to, so that it does not outlive the build. */
    public static final String LABEL = "io.queztl.build";

    private final Containers containers;
    private final BuildDisks disks;
    private final BuildProgress progress;

    BuildVm(Containers containers, BuildDisks disks, BuildProgress progress) {
        this.containers = containers;
        this.disks = disks;
        this.progress = progress;
    }

    /** A placeholder image: the disk is a step's, and the caller sets everything else. */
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
                new JsonObject(Map.of()));
    }

    /**
     * Runs a command.
     *
     * @param disk the root disk, which is not modified
     * @param archives unpacked before the command starts
     * @param requested fields of a container: {@code Cmd}, {@code Env}, {@code User} and so on
     * @param mounts further disks
     * @param masks makes a filter for each stream of the output
     * @return the resulting disk
     */
    BuildDisks.Disk run(
            BuildDisks.Disk disk,
            List<Path> archives,
            Map<String, @Nullable Object> requested,
            List<DiskConfig> mounts,
            Supplier<SecretMask> masks)
            throws DockerException, IOException, InterruptedException {
        Map<String, @Nullable Object> body = new LinkedHashMap<>(requested);
        body.put("Entrypoint", List.of(""));
        // The image would keep any other name in its /etc/hosts.
        body.put("Hostname", "localhost");
        body.put("Labels", Map.of(LABEL, disks.name()));
        Container container =
                containers.create(
                        plain(Path.of(disks.config(disk).location())),
                        new JsonObject(body),
                        mounts,
                        folder -> {
                            disks.lend(disk, folder);
                            ImageStore.writeDefaultMetadata(folder);
                        });
        try {
            for (Path each : archives) {
                try (InputStream in = Files.newInputStream(each)) {
                    PendingFiles.add(container.vm(), "/", in);
                }
            }
            progress.detail("Running in " + container.id().substring(0, 12));
            int status = run(container, masks.get(), masks.get());
            if (status != 0) {
                String words =
                        String.join(
                                " ",
                                StepSecrets.withoutVariables(
                                        container.config().textOrTexts("Cmd")));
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

    /** Starts the container, forwards its output until it exits, and returns its exit status. */
    private int run(Container container, SecretMask output, SecretMask errors)
            throws DockerException, IOException, InterruptedException {
        containers.start(container);
        AtomicBoolean over = new AtomicBoolean();
        AtomicInteger status = new AtomicInteger();
        Thread end =
                Thread.ofVirtual()
                        .name("queztl-docker-build")
                        .start(() -> {
                            try {
                                status.set(containers.awaitExit(container, 0));
                            } catch (InterruptedException e) {
                                Thread.currentThread().interrupt();
                            }
                            over.set(true);
                        });
        try (OutputReader reader = new OutputReader(container.vm())) {
            StreamRoutes.follow(
                    reader,
                    over,
                    frame -> {
                        boolean error = frame.kind() == OutputLog.Kind.ERRORS;
                        show((error ? errors : output).next(frame.data()), error);
                    });
        }
        show(output.end(), false);
        show(errors.end(), true);
        end.join();
        return status.get();
    }

    private void show(byte[] bytes, boolean errors) throws IOException {
        if (bytes.length > 0) {
            progress.output(bytes, errors);
        }
    }

    /** Removes the containers and secrets of builds that ended with an earlier daemon. */
    public static void removeOrphans(Containers containers) throws IOException {
        StepSecrets.clean(containers.node().home());
        for (Container container : containers.list()) {
            try {
                String build = container.labels().get(LABEL);
                if (build != null && !BuildDisks.exists(containers.images().steps(), build)) {
                    containers.remove(container, true);
                }
            } catch (DockerException | CommandException | IOException e) {
                DebugLog.ended(BuildVm.class, "removing the container of a build", e);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        }
    }
}
