package io.queztl.runner.confine;

import static io.queztl.linux.AccessRules.CHANGE;
import static io.queztl.linux.AccessRules.CONNECT;
import static io.queztl.linux.AccessRules.DELETE;
import static io.queztl.linux.AccessRules.LIST;
import static io.queztl.linux.AccessRules.LISTEN;
import static io.queztl.linux.AccessRules.READ;
import static io.queztl.linux.AccessRules.WRITE;

import io.queztl.api.cluster.GpuLending;
import io.queztl.api.resource.NetworkInfo;
import io.queztl.api.spec.DebugOptions;
import io.queztl.api.spec.Guest;
import io.queztl.api.spec.ImageReference;
import io.queztl.api.spec.NodeLayout;
import io.queztl.api.spec.RelaySettings;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.api.spec.VolumePaths;
import io.queztl.base.CommandException;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.Home;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.base.files.WorkFolder;
import io.queztl.base.process.Privileges;
import io.queztl.base.process.QueztlProgram;
import io.queztl.guests.oci.ImageStore;
import io.queztl.linux.AccessRules;
import io.queztl.linux.Log;
import io.queztl.linux.OwnProcess;
import io.queztl.runner.nodes.NodeProcess;
import io.queztl.runner.start.BootCache;
import io.queztl.runner.start.BuiltVm;
import io.queztl.runner.start.GuestHandoff;
import io.queztl.runner.start.StartContext;
import io.queztl.store.network.NetworkFolders;
import io.queztl.store.network.NetworkStore;
import io.queztl.store.snapshot.SnapshotStore;
import io.queztl.store.snapshot.WarmStore;
import io.queztl.store.vm.FolderAccess;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.TransientLogs;
import io.queztl.store.vm.VmLock;
import io.queztl.store.vm.VmStore;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.FirmwareConfig;
import io.queztl.vmm.config.GpuConfig;
import io.queztl.vmm.config.Membership;
import io.queztl.vmm.config.NetConfig;
import io.queztl.vmm.config.PortConfig;
import io.queztl.vmm.config.ShareConfig;
import io.queztl.vmm.config.VsockConfig;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Confines a runner to what its VM needs once it is built ({@code docs/inside/confinement.md}). */
public final class VmAccess {
    private static final int SOCKETS = CHANGE | CONNECT | LISTEN;

    private final AccessRules rules;
    private final StartContext context;
    private final BuiltVm built;
    private final Home home;
    private final VmSpec spec;
    private final Path cache;

    private VmAccess(AccessRules rules, StartContext context, BuiltVm built) {
        this.rules = rules;
        this.context = context;
        this.built = built;
        home = context.home();
        spec = context.spec();
        cache = CacheFolder.of(home).root();
    }

    /**
     * Confines this process.
     *
     * @param name of the VM; null if it has no control socket
     * @param filledVolumes the volumes that an incoming migration writes
     */
    public static void confine(
            StartContext context,
            BuiltVm built,
            @Nullable String name,
            List<String> filledVolumes) {
        if (context.spec().members() > 1
                && context.spec().nodes() instanceof NodeLayout nodes
                && nodes.transport() == NodeLayout.Transport.UCX) {
            Privileges.leaveUnconfined(NodeProcess.UNCONFINED);
            return;
        }
        for (DeviceConfig device : built.config().devices()) {
            if (device instanceof GpuConfig gpu && gpu.backend() == GpuConfig.Backend.HOST) {
                Privileges.leaveUnconfined("the VM uses the host's OpenCL driver");
                return;
            }
        }
        Privileges.confine(
                rules -> new VmAccess(rules, context, built).addAll(name, filledVolumes));
    }

    /** A guest fills an empty volume even if that is read-only afterwards. */
    private static boolean isWritten(ShareConfig share) {
        return share.writable() || share.fill() == ShareConfig.Fill.NOW;
    }

    private void addAll(@Nullable String name, List<String> filledVolumes) {
        addStores();
        addCaches();
        if (name != null) {
            addNamed(name);
        }
        DiskAccess.allow(rules, home, built.vm(), context.vmFolder(), isIncoming());
        for (DeviceConfig device : built.config().devices()) {
            addDevice(device);
        }
        for (String volume : filledVolumes) {
            addFolder(CHANGE, VolumePaths.folder(home, volume));
        }
        if (built.config().firmware() instanceof FirmwareConfig firmware
                && firmware.keep() instanceof Path variables) {
            rules.allow(READ | WRITE, variables);
        }
        if (built.accelerator().isKvm()) {
            rules.allowDirectly(CHANGE, Path.of("/dev/kvm"));
        }

        if (RelaySettings.of(spec.guest()) instanceof RelaySettings relay) {
            addRelay(relay);
        }
        DebugOptions.Counters counters = spec.inspection().counters();
        if (counters.profile() instanceof String file && !file.equals("-")) {
            rules.allow(WRITE, Path.of(file));
        }
        if (counters.dumpRegion() != null) {
            rules.allow(WRITE, counters.dumpFolder());
        }
    }

    private boolean isIncoming() {
        return built.phase() == BuiltVm.Phase.INCOMING;
    }

    private void addStores() {
        WorkFolder.allowHeld(rules);
        FolderAccess.allowDrafts(rules, context.vmFolder());
        Guest booted = spec.guest();
        if (booted instanceof Guest.Saved saved) {
            // The source of a migration names any folder that it likes.
            if (!isIncoming()) {
                rules.allow(READ, saved.snapshot());
            }
            booted = saved.origin();
        }
        if (context.lock() instanceof VmLock lock) {
            FolderAccess.allow(rules, lock.vm());
        } else if (booted instanceof Guest.Image image) {
            new ImageStore(CacheFolder.of(home), home, _ -> {})
                    .allowMetadata(rules, ImageReference.parse(image.image()));
        }
    }

    private void addCaches() {
        String key =
                built.handoff() instanceof GuestHandoff handoff
                                && handoff.saveTo() instanceof BootCache entry
                        ? entry.fixKey()
                        : null;
        new WarmStore(CacheFolder.of(home)).allow(rules, key);
        if (context.followsKvmFailure()) {
            rules.allow(WRITE, cache, "kvm");
        }
        if (QueztlProgram.isTraining()) {
            rules.allow(READ, cache.resolve("warm"));
        }
    }

    /** What the requests of the control socket need. */
    private void addNamed(String name) {
        RuntimeFolder sockets = RuntimeFolder.of(home);
        sockets.allow(rules, name);
        if (context.lock() != null) {
            rules.allow(READ, sockets.path(), ".lease")
                    .allow(CHANGE, sockets.path().resolve("anchors"), OwnProcess.pid() + ".*");
        } else if (context.stdio().detached()) {
            Path log = TransientLogs.file(home, name);
            rules.allowName(READ | WRITE, log, "").allowName(READ | WRITE, log, ".marks");
        }
        try {
            rules.allow(LIST, DataFolder.of(home))
                    .allow(READ, DataFolder.of(home).resolve("networks"));
            SnapshotStore.of(home).allowNew(rules);
            if (!built.config().devices(NetConfig.class).isEmpty()) {
                addNetworks();
            }
        } catch (CommandException e) {
            Log.debug(VmAccess.class, "the search for the data folder and networks", e);
        }
    }

    private void addNetworks() {
        NetworkFolders folders = NetworkFolders.of(home);
        List<Membership> joined = new ArrayList<>(spec.networks());
        if (context.lock() instanceof VmLock lock) {
            rules.allowName(SOCKETS, folders.ports(lock.vm().id()).folder(), "");
            if (isIncoming()) {
                // Only this has the networks that the VM has joined while it ran.
                joined.addAll(VmSpecJson.read(lock.vm().description(), home).networks());
            }
        }
        for (Membership each : joined) {
            if (NetworkStore.of(home).find(each.network()) instanceof NetworkInfo network) {
                rules.allowName(SOCKETS, folders.folder(network), "");
            }
        }
    }

    private void addDevice(DeviceConfig device) {
        if (device instanceof ShareConfig share) {
            addFolder(isWritten(share) ? CHANGE : READ, share.folder());
            if (share.subpath() == null && share.isFile()) {
                rules.allow(LIST, share.folder().resolveSibling("."));
            }
        } else if (device instanceof NetConfig net) {
            addLink(net.link());
        } else if (device instanceof VsockConfig vsock) {
            rules.allowName(DELETE, vsock.socket(), "").allowName(CONNECT, vsock.socket(), "_*");
        } else if (device instanceof PortConfig port) {
            rules.allowName(DELETE, port.socket(), "");
        } else if (device instanceof GpuConfig gpu && gpu.backend() == GpuConfig.Backend.CLUSTER) {
            rules.allow(CONNECT, RuntimeFolder.of(home).path(), GpuLending.SOCKET);
        }
    }

    /** The broker's rule is for attributes, and for a shared file that the host replaces. */
    private void addFolder(int rights, Path folder) {
        rules.allowDirectly(rights, folder).allow(rights & ~DELETE, folder);
    }

    private void addLink(NetConfig.Link link) {
        if (link instanceof NetConfig.SwitchLink ports) {
            rules.allowName(SOCKETS, ports.folder(), "");
        } else if (link instanceof NetConfig.PasstLink passt) {
            rules.allow(CONNECT, passt.socket());
        } else if (link instanceof NetConfig.TapLink) {
            rules.allowDirectly(CHANGE, Path.of("/dev/net/tun"));
        }
    }

    private void addRelay(RelaySettings relay) {
        for (RelaySettings.Socket socket : relay.sockets()) {
            rules.allow(CONNECT, socket.host());
        }
        if (relay.ports() instanceof String id
                && VmStore.of(home).folder(id) instanceof StoredVm other) {
            FolderAccess.allowState(rules, other);
            rules.allowName(CONNECT, RuntimeFolder.of(home).socket(other.title()), "");
        }
    }
}
