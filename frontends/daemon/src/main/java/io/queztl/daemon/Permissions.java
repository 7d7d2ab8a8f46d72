package io.queztl.daemon;

import io.queztl.api.ForkOptions;
import io.queztl.api.Node;
import io.queztl.api.RestoreOptions;
import io.queztl.api.VmDefinition;
import io.queztl.api.VmDetails;
import io.queztl.api.VmInfo;
import io.queztl.api.VmRef;
import io.queztl.api.VmUpdate;
import io.queztl.api.access.Role;
import io.queztl.api.cluster.MigrationOptions;
import io.queztl.api.resource.NetworkRequest;
import io.queztl.api.spec.ImageReference;
import io.queztl.node.NameHolder;
import java.io.IOException;
import java.util.Objects;
import java.util.Set;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Decides which role may make a {@link ServiceCall}. What is not listed here needs an admin. */
final class Permissions {
    private static final Set<String> VIEWING =
            words(
                    """
                    vm.resolve vm.find vm.get vm.inspect vm.list vm.usage vm.await vm.watch stream.logs
                    control.info control.statistics control.traffic control.nodes
                    snapshot.list snapshot.inspect image.list image.debian backup.schedules appliance.status
                    network.list network.damaged network.find network.get network.members
                    network.referenced network.unused network.users group.list group.get group.definition
                    volume.list volume.find volume.get volume.users volume.unused volume.elsewhere
                    volume.usersOfAll volume.locate
                    cluster.status cluster.settings cluster.setting cluster.explain
                    """);

    /** Further calls that change nothing. */
    private static final Set<String> READING =
            words(
                    "access.tokens access.audit backup.list backup.verify backup.files control.display appliance.log");

    /**
     * An operator's, with any arguments. Not deleting or renaming a volume: a folder, in which a
     * guest can make links, could then replace a disk that has been checked.
     */
    private static final Set<String> OPERATING =
            words(
                    """
                    vm.start vm.stop control.stop control.pause control.resume control.shutdown
                    volume.create volume.createDisk volume.resize image.remove
                    migration.cancel
                    """);

    /** An operator's, if the VM in the first argument has nothing of its host. */
    private static final Set<String> USING =
            words(
                    """
                    stream.exec stream.resumeExec stream.attach stream.console stream.screen
                    stream.screenshot control.display control.limit control.size control.input
                    control.resize control.begun control.signal control.balloon control.diskResize
                    vm.remove snapshot.take network.connect network.disconnect
                    """);

    private final Node node;
    private final HostRule host;

    /** What an operator's arguments must satisfy. */
    @FunctionalInterface
    private interface Condition {
        void check() throws IOException, InterruptedException;
    }

    Permissions(Node node, HostRule host) {
        this.node = node;
        this.host = host;
    }

    private static Set<String> words(String text) {
        return Set.of(text.strip().split("\\s+", -1));
    }

    /** Returns whether the audit log has a call even if it is allowed. */
    static boolean isAudited(ServiceCall call) {
        return !VIEWING.contains(call.action()) && !READING.contains(call.action());
    }

    /**
     * Refuses a call with {@link ErrorCode#DENIED}; or lets it pass, perhaps with a VM's id for its
     * name.
     */
    void check(Caller caller, ServiceCall call) throws IOException, InterruptedException {
        if (caller.has(Role.ADMIN)) {
            return;
        }
        if (VIEWING.contains(call.action())) {
            caller.require(Role.VIEWER);
            return;
        }
        Condition condition = ofOperator(call);
        caller.require(condition == null ? Role.ADMIN : Role.OPERATOR);
        Objects.requireNonNull(condition).check();
    }

    /** Returns the check of an operator's arguments; null if the call needs an admin. */
    private @Nullable Condition ofOperator(ServiceCall call) {
        if (OPERATING.contains(call.action())) {
            return () -> {};
        }
        if (USING.contains(call.action())) {
            return () -> checkVm(call, 0);
        }
        return switch (call.action()) {
            case "vm.create" ->
                    () -> {
                        VmDefinition vm = call.get(0, VmDefinition.class);
                        host.checkNew(vm);
                        checkFreeName(vm.spec().name());
                    };
            case "vm.run" ->
                    () -> {
                        host.checkNew(call.get(0, VmDefinition.class));
                        checkHolder(NameHolder.find(node, call.takenName()));
                    };
            case "group.create" -> () -> host.checkNew(call.get(2, VmDefinition.class));
            case "group.scale", "group.remove" -> () -> checkGroup(call);
            case "group.update" ->
                    () -> {
                        host.checkNew(call.get(1, VmDefinition.class));
                        checkGroup(call);
                    };
            case "vm.update" ->
                    () -> {
                        checkVm(call, 0);
                        host.checkUpdate(call.get(1, VmUpdate.class));
                        checkFreeName(call.get(1, VmUpdate.class).name());
                    };
            case "snapshot.fork" ->
                    () -> {
                        checkVm(call, 0);
                        checkForkNames(call);
                    };
            case "snapshot.remove" -> () -> checkSnapshot(call);
            case "snapshot.restore" ->
                    () -> {
                        checkSnapshot(call);
                        host.checkRestore(call.get(1, RestoreOptions.class));
                        checkHolder(NameHolder.find(node, call.takenName()));
                    };
            case "snapshot.rollback" ->
                    () -> {
                        checkSnapshot(call);
                        checkVm(call, 1);
                    };
            case "image.pull" -> () -> HostRule.checkRegistry(call.get(0, ImageReference.class));
            case "network.create" ->
                    () -> HostRule.checkBridge(call.get(0, NetworkRequest.class).bridge());
            case "network.remove" ->
                    () ->
                            HostRule.checkBridge(
                                    node.networks().get(call.get(0, String.class)).bridge());
            case "migration.migrate" -> {
                MigrationOptions options = call.get(2, MigrationOptions.class);
                yield options.shared().isEmpty() && !options.byOwner()
                        ? () -> checkVm(call, 0)
                        : null;
            }
            default -> null;
        };
    }

    /** The call gets the id, since another VM could take the name after the check. */
    private void checkVm(ServiceCall call, int index) {
        VmDetails vm = node.inspect(call.get(index, String.class));
        host.checkExisting(vm);
        call.arguments().set(index, vm.info().key());
    }

    /** A new VM renames the holder of its name, or hides it if the new one is transient. */
    private void checkHolder(@Nullable VmRef holder) {
        if (holder != null) {
            host.checkDisplaced(node.inspect(holder.key()));
        }
    }

    /** The node refuses a name that is in use, but a name also hides the id that it starts. */
    private void checkFreeName(@Nullable String name) {
        if (name != null
                && name.matches("[0-9a-f]{4,}")
                && NameHolder.find(node, name) instanceof VmRef holder
                && !holder.name().equals(name)) {
            checkHolder(holder);
        }
    }

    /** A persistent fork takes the name of a stopped one. */
    private void checkForkNames(ServiceCall call) throws IOException {
        ForkOptions options = call.get(1, ForkOptions.class);
        if (options.autoRemove()) {
            return;
        }
        String parent = node.resolve(call.get(0, String.class)).name();
        String names =
                Pattern.quote(Objects.requireNonNullElse(options.prefix(), parent)) + "-[0-9]+";
        for (VmInfo vm : node.list(true)) {
            if (!vm.active()
                    && vm.name().matches(names)
                    && vm.labels() != null
                    && vm.labels().containsKey(ForkOptions.LABEL)) {
                checkHolder(new VmRef(vm.id(), vm.name()));
            }
        }
    }

    /** Changing a group creates, replaces and deletes its members. */
    private void checkGroup(ServiceCall call) throws InterruptedException {
        String name = call.get(0, String.class);
        host.checkGroup(name, node.groups().definition(name).spec());
    }

    private void checkSnapshot(ServiceCall call) {
        host.checkSaved(node.snapshots().inspect(call.get(0, String.class)).spec());
    }
}
