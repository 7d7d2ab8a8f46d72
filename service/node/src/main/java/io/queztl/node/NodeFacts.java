package io.queztl.node;

import io.queztl.api.VmDefinition;
import io.queztl.api.needs.Action;
import io.queztl.api.needs.HostFacts;
import io.queztl.api.needs.VmNeeds;
import io.queztl.api.spec.PlacementSpec;
import io.queztl.base.files.Home;
import io.queztl.images.disk.ImageFormat;
import io.queztl.store.network.NetworkStore;
import io.queztl.store.snapshot.RestoredState;
import io.queztl.store.vm.StoredVm;
import io.queztl.vmm.config.DiskConfig;
import io.queztl.vmm.config.Membership;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** The {@link HostFacts} of a VM of this node, from the node's files. */
public final class NodeFacts implements HostFacts {
    /** Where a qcow2 header has {@code backing_file_offset}. */
    private static final int BACKING_OFFSET = 8;

    private final NetworkStore networks;
    private final Path folder;
    private final @Nullable StoredVm vm;
    private final boolean unfenced;
    private final List<String> sharedBridges;
    private final List<String> shared;

    private NodeFacts(
            Home home,
            Path folder,
            @Nullable StoredVm vm,
            PlacementSpec placement,
            List<String> shared) {
        networks = NetworkStore.of(home);
        sharedBridges =
                List.of(
                        home.environment()
                                .getOrDefault("QUEZTL_SHARED_BRIDGES", "")
                                .split(",", -1));
        this.folder = folder;
        this.vm = vm;
        unfenced = placement.ha() == PlacementSpec.Ha.UNFENCED;
        this.shared = shared;
    }

    /**
     * Returns the needs of a VM.
     *
     * @param stored null for a new VM
     */
    public static VmNeeds needs(Home home, VmDefinition vm, @Nullable StoredVm stored) {
        return needs(home, vm, stored, List.of());
    }

    /**
     * Returns the needs of a VM that migrates.
     *
     * @param shared see {@link MigrationOptions#shared}
     */
    public static VmNeeds needs(
            Home home, VmDefinition vm, @Nullable StoredVm stored, List<String> shared) {
        Path folder = Objects.requireNonNullElse(vm.folder(), Path.of("")).toAbsolutePath();
        return VmNeeds.of(vm.spec(), new NodeFacts(home, folder, stored, vm.placement(), shared));
    }

    /** Returns {@link VmDetails#cannot}. */
    static Map<String, String> cannot(Home home, VmDefinition vm, StoredVm stored) {
        Map<String, Action> actions =
                Map.of(
                        "snapshot",
                        Action.SNAPSHOT,
                        "fork",
                        Action.FORK,
                        "upgrade",
                        Action.UPGRADE,
                        "migrate",
                        Action.MIGRATE,
                        "failOver",
                        Action.FAIL_OVER,
                        "kvm",
                        Action.USE_KVM);
        VmNeeds needs = needs(home, vm, stored);
        VmNeeds accepted =
                vm.placement().ha() == PlacementSpec.Ha.UNFENCED
                        ? needs.consented(Action.FAIL_OVER)
                        : needs;
        boolean running = stored.running();
        Map<String, String> reasons = new TreeMap<>();
        actions.forEach((name, action) -> {
            if ((action == Action.FAIL_OVER ? accepted : needs).refusal(action, running)
                    instanceof String why) {
                reasons.put(name, why);
            }
        });
        if (DevicePlan.obstacle(stored, vm) instanceof String why) {
            reasons.put("changeDevices", why);
        }
        if (Rollback.obstacle(home, vm.spec()) instanceof String why) {
            reasons.put("rollBack", why);
        }
        return reasons;
    }

    @Override
    public boolean isLocalNetwork(String name) {
        return name.equals(Membership.DEFAULT)
                || networks.listLocal().stream().anyMatch(network -> network.name().equals(name));
    }

    @Override
    public boolean isClusterBridge(String name) {
        return sharedBridges.contains(name)
                || networks.list().stream().anyMatch(network -> name.equals(network.bridge()));
    }

    @Override
    public boolean isUsersFile(DiskConfig disk) {
        Path file = file(disk);
        if (vm != null
                && (file.startsWith(vm.folder())
                        || RestoredState.of(vm.folder()).hasOverlay(disk))) {
            return false;
        }
        if (!disk.readOnly() && !disk.snapshot()) {
            return vm == null || !unfenced;
        }
        return shared.stream().noneMatch(each -> each.startsWith("/") && file.startsWith(each));
    }

    @Override
    public boolean hasBacking(DiskConfig disk) {
        if (disk.format() != ImageFormat.QCOW2 || !Files.isRegularFile(file(disk))) {
            return false;
        }
        try (InputStream in = Files.newInputStream(file(disk))) {
            byte[] header = Arrays.copyOf(in.readNBytes(2 * Long.BYTES), 2 * Long.BYTES);
            return ByteBuffer.wrap(header).getLong(BACKING_OFFSET) != 0;
        } catch (IOException e) {
            return false; // opening the disk reports it
        }
    }

    private Path file(DiskConfig disk) {
        return folder.resolve(disk.location()).normalize();
    }
}
