package io.queztl.node;

import io.queztl.api.HostUsage;
import io.queztl.api.Node;
import io.queztl.api.StopOptions;
import io.queztl.api.StreamRequest;
import io.queztl.api.VmDefinition;
import io.queztl.api.VmDetails;
import io.queztl.api.VmExit;
import io.queztl.api.VmInfo;
import io.queztl.api.VmRef;
import io.queztl.api.backup.BackupService;
import io.queztl.api.cluster.ClusterService;
import io.queztl.api.cluster.MigrationService;
import io.queztl.api.control.Operation;
import io.queztl.api.control.VmStream;
import io.queztl.api.resource.ImageService;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The part of a cluster member's {@link Node} that sends each call for one VM to the node that has
 * the VM. Images are those of this node.
 */
public abstract class RoutingNode implements Node {
    private final LocalNode local;
    private final VmRouter router;

    /** Creates a node that finds VMs with a locator. */
    protected RoutingNode(LocalNode local, Route.Locator locator) {
        this.local = local;
        router = new VmRouter(locator);
    }

    /** Returns the router for the calls of a subclass. */
    protected final VmRouter router() {
        return router;
    }

    /** Returns whether a new VM is this node's alone: not placed, and without a record. */
    protected static boolean staysHere(VmDefinition vm) {
        return vm.node() == null ? vm.autoRemove() : vm.node().equals(VmDefinition.LOCAL);
    }

    @Override
    public void start(String vm, Consumer<String> progress)
            throws IOException, InterruptedException {
        router.call(
                vm,
                (route, key) -> {
                    route.node().start(key, progress);
                    return key;
                });
    }

    @Override
    public boolean stop(String vm, StopOptions how) throws InterruptedException {
        AtomicBoolean active = new AtomicBoolean();
        return router.callUntilEnded(
                vm,
                false,
                (route, key) -> {
                    active.compareAndSet(false, route.node().stop(key, how));
                    return active.get();
                });
    }

    @Override
    public void remove(String vm, boolean force) throws InterruptedException {
        router.callUnchecked(
                vm,
                (route, key) -> {
                    route.node().remove(key, force);
                    return key;
                });
    }

    @Override
    public VmRef resolve(String vm) {
        return router.callUnchecked(vm, (route, key) -> route.node().resolve(key));
    }

    @Override
    public @Nullable VmInfo find(String vm) {
        try {
            return get(vm);
        } catch (CommandException e) {
            if (e.code() == ErrorCode.NOT_FOUND) {
                return null;
            }
            throw e;
        }
    }

    @Override
    public VmInfo get(String vm) {
        return router.callUnchecked(vm, (route, key) -> route.named(route.node().get(key)));
    }

    @Override
    public VmDetails inspect(String vm) {
        return router.callUnchecked(
                vm,
                (route, key) -> {
                    VmDetails found = route.node().inspect(key);
                    return new VmDetails(
                            route.named(found.info()),
                            found.definition(),
                            found.log(),
                            found.scheduling(),
                            found.cannot(),
                            found.warnings(),
                            found.machine());
                });
    }

    @Override
    public HostUsage usage(String vm) {
        return router.callUnchecked(vm, (route, key) -> route.node().usage(key));
    }

    @Override
    public VmExit await(String vm) throws InterruptedException {
        return router.callUntilEnded(vm, true, (route, key) -> route.node().await(key));
    }

    @Override
    public <R extends Record> R call(String vm, Operation<R> operation) {
        return router.callUnchecked(vm, (route, key) -> route.node().call(key, operation));
    }

    @Override
    public VmStream open(String vm, StreamRequest request) throws IOException {
        try {
            if (request instanceof StreamRequest.Logs
                    || request instanceof StreamRequest.Console
                    || request instanceof StreamRequest.Resumable) {
                return FollowedOutput.open(router, vm, request);
            }
            return router.call(vm, (route, key) -> route.node().open(key, request));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("interrupted while waiting for VM '%s'".formatted(vm));
        }
    }

    @Override
    public ImageService images() {
        return local.images();
    }

    @Override
    public BackupService backups() {
        return local.backups();
    }

    @Override
    public ClusterService cluster() {
        return local.cluster();
    }

    @Override
    public MigrationService migrations() {
        return local.migrations();
    }
}
