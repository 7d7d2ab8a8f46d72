package io.queztl.docker.saved;

import io.queztl.api.StopOptions;
import io.queztl.api.VmDefinition;
import io.queztl.api.control.Operation;
import io.queztl.api.spec.HealthCheckSpec;
import io.queztl.base.CommandException;
import io.queztl.docker.container.TemporaryNode;
import io.queztl.guests.oci.ImageMetadata;
import io.queztl.guests.oci.RootDisk;
import io.queztl.node.LocalNode;
import io.queztl.store.vm.OutputLog;
import io.queztl.store.vm.PendingFiles;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmStore;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.Limits;
import io.queztl.vmm.config.ShareConfig;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * Runs a container's command where no client can reach it, and saves it once it is ready. The twin
 * is the only VM of a temporary node, so no list, event or request of this node sees it. It has no
 * published ports, is in no network, and ends with this process.
 */
final class Twin {
    private static final Duration LIMIT = Duration.ofMinutes(10);
    private static final long SECOND = TimeUnit.SECONDS.toNanos(1);

    private static final Limits LOW_PRIORITY = Limits.NONE.parse("shares=2");

    private final TwinPlan plan;
    private final TemporaryNode place;
    private final LocalNode node;
    private final List<ShareConfig> volumes = new ArrayList<>();

    private Twin(TwinPlan plan, TemporaryNode place) {
        this.plan = plan;
        this.place = place;
        node = place.node();
    }

    /**
     * Writes a ready snapshot.
     *
     * @param key of the plan; the snapshot is refused if its inputs change meanwhile
     * @param folder must not exist; its parent receives the twin's files
     */
    static void save(TwinPlan plan, String key, Path folder, ReadyAttempt attempt)
            throws UnsuitableException, IOException, InterruptedException {
        try (TemporaryNode place =
                new TemporaryNode(plan.container().home(), folder.resolveSibling("twin"))) {
            new Twin(plan, place).run(key, folder, attempt);
        }
    }

    private void run(String key, Path folder, ReadyAttempt attempt)
            throws UnsuitableException, IOException, InterruptedException {
        StoredVm vm = create(attempt.isAwaited() ? Limits.NONE : LOW_PRIORITY);
        requireKey(vm, key);
        attempt.twinCreated();
        // This also ends every wait for a guest that does not answer.
        Thread limit = Thread.startVirtualThread(() -> place.stopAfter(vm, LIMIT));
        try (Readiness readiness = new Readiness(plan, node, vm)) {
            node.start(vm.id(), _ -> {});
            readiness.await(attempt::stalled);
            node.call(vm.id(), new Operation.Suspend());
            Map<String, String> traces = new TraceSearch(plan, node, vm).run(volumes);
            node.call(vm.id(), new Operation.Pause());
            Capture.save(node, vm, volumes, traces, folder);
            readiness.requireSelfContained();
            requireKey(vm, key);
            // A guest that powers off leaves its translated code to the copies.
            node.call(vm.id(), new Operation.Resume());
            node.stop(vm.id(), StopOptions.KILL);
        } catch (IOException | CommandException e) {
            if (!limit.isAlive()) {
                throw new UnsuitableException(
                        "it was not ready after %d minutes".formatted(LIMIT.toMinutes()));
            }
            throw e;
        } finally {
            limit.interrupt();
            place.stopAfter(vm, Duration.ZERO);
        }
    }

    private void requireKey(StoredVm vm, String key) throws UnsuitableException, IOException {
        if (!ReadyKey.of(plan, vm).own().equals(key)) {
            throw new IOException("its files changed while it was starting");
        }
    }

    private StoredVm create(Limits limits) throws IOException {
        List<DeviceConfig> devices = new ArrayList<>();
        for (DeviceConfig device : plan.spec().devices()) {
            if (device instanceof ShareConfig share && plan.isVolume(share)) {
                volumes.add(share.at(node.volumes().create(share.tag(), Map.of()).folder()));
                devices.add(volumes.getLast());
            } else {
                devices.add(device);
            }
        }
        HealthCheckSpec health =
                plan.health() instanceof HealthCheckSpec own
                        ? new HealthCheckSpec(
                                own.test(),
                                own.shell(),
                                own.user(),
                                SECOND,
                                own.timeout(),
                                LIMIT.toNanos(),
                                SECOND,
                                own.retries())
                        : HealthCheckSpec.DISABLED;
        StoredVm original = plan.container().vm();
        return node.create(
                VmDefinition.of(plan.spec().with("t", plan.spec().guest(), devices).with(limits))
                        .withHealth(health)
                        .withFolder(Path.of("/")),
                VmStore.newId(),
                draft -> {
                    DiskConfig image = RootDisk.first(original.folder());
                    RootDisk.ofVm(Path.of(image.location()), image.format(), draft.folder());
                    ImageMetadata.write(ImageMetadata.ofVm(original.folder()), draft.folder());
                    OutputLog.begin(draft);
                    PendingFiles.copy(original, draft);
                });
    }
}
