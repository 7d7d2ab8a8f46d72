package io.queztl.node;

import io.queztl.api.control.ControlClient;
import io.queztl.api.control.Operation;
import io.queztl.api.control.Operations;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.devices.net.user.UserNetworkOptions;
import io.queztl.store.vm.StoredVm;
import io.queztl.store.vm.VmLock;
import io.queztl.vmm.config.DeviceConfig;
import io.queztl.vmm.config.Membership;
import io.queztl.vmm.config.NetConfig;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/** Which VMs are in which named networks, running or not. */
public final class NetworkUse {
    private final Vms vms;

    private NetworkUse(Vms vms) {
        this.vms = vms;
    }

    /** Those of the user of this environment. */
    public static NetworkUse of(Home home) {
        return new NetworkUse(Vms.of(home));
    }

    /**
     * Brings a VM into a network, now and at later starts.
     *
     * @param word its name or id
     * @return its address there; null if it does not run
     * @throws CommandException if it cannot be there
     */
    public @Nullable String connect(String word, Membership wanted) throws IOException {
        StoredVm still = still(word);
        if (still != null) {
            change(still, spec -> with(spec, wanted));
            return null;
        }
        try (ControlClient client = vms.connect(word)) {
            return Operations.ask(
                            client,
                            new Operation.NetworkConnect(
                                    wanted.network(),
                                    wanted.aliases(),
                                    wanted.address(),
                                    wanted.links()))
                    .address();
        }
    }

    /**
     * Takes a VM out of a network, now and at later starts.
     *
     * @throws CommandException if it is not there
     */
    public void disconnect(String word, String network) throws IOException {
        StoredVm still = still(word);
        if (still != null) {
            change(still, spec -> without(spec, network));
            return;
        }
        try (ControlClient client = vms.connect(word)) {
            Operation.Done _ = Operations.ask(client, new Operation.NetworkDisconnect(network));
        }
    }

    private @Nullable StoredVm still(String word) {
        StoredVm kept = vms.store().find(word);
        return kept == null || kept.running() ? null : kept;
    }

    private static void change(StoredVm vm, UnaryOperator<VmSpec> change) {
        try (VmLock hold = VmLock.take(vm)) {
            VmSpec spec = change.apply(VmSpecJson.read(vm.description()));
            hold.describe(VmSpecJson.write(spec));
        }
    }

    /** The networks that VMs name which are kept. */
    public Set<String> named() {
        Set<String> names = new HashSet<>();
        for (StoredVm vm : vms.store().list()) {
            try {
                networks(VmSpecJson.read(vm.description()))
                        .forEach(each -> names.add(each.network()));
            } catch (CommandException e) {
                // Deleted meanwhile, or damaged: it cannot join a network.
            }
        }
        return names;
    }

    /** Those that a VM is to be in. */
    public static List<Membership> networks(VmSpec spec) {
        return spec.devices().stream().flatMap(device -> networks(device).stream()).toList();
    }

    private static List<Membership> networks(DeviceConfig device) {
        return device instanceof NetConfig net && net.link() instanceof NetConfig.UserLink user
                ? user.networks()
                : List.of();
    }

    /** The same VM in one network more: by its first interface of user mode, or by a new one. */
    public static VmSpec with(VmSpec spec, Membership wanted) {
        List<DeviceConfig> devices = new ArrayList<>(spec.devices());
        for (DeviceConfig device : devices) {
            if (networks(device).stream().anyMatch(m -> m.network().equals(wanted.network()))) {
                throw new CommandException(
                        ErrorCode.CONFLICT,
                        "the VM is in the network '%s' already.".formatted(wanted.network()));
            }
        }
        for (int i = 0; i < devices.size(); i++) {
            if (devices.get(i) instanceof NetConfig net
                    && net.link() instanceof NetConfig.UserLink user) {
                List<Membership> all = new ArrayList<>(user.networks());
                all.add(wanted);
                devices.set(i, net.in(all));
                return spec.with(spec.name(), spec.guest(), devices);
            }
        }
        NetConfig.UserLink link =
                new NetConfig.UserLink(UserNetworkOptions.DEFAULT, List.of(wanted));
        devices.add(new NetConfig(link, null, 0, null));
        return spec.with(spec.name(), spec.guest(), devices);
    }

    /** The same VM outside of a network. */
    public static VmSpec without(VmSpec spec, String network) {
        List<DeviceConfig> devices = new ArrayList<>(spec.devices());
        boolean found = false;
        for (int i = 0; i < devices.size(); i++) {
            List<Membership> all = new ArrayList<>(networks(devices.get(i)));
            if (devices.get(i) instanceof NetConfig net
                    && all.removeIf(each -> each.network().equals(network))) {
                devices.set(i, net.in(all));
                found = true;
            }
        }
        if (!found) {
            throw new CommandException(
                    ErrorCode.CONFLICT, "the VM is not in the network '%s'.".formatted(network));
        }
        return spec.with(spec.name(), spec.guest(), devices);
    }
}
