package io.queztl.cli.completion;

import io.queztl.api.Node;
import io.queztl.api.SnapshotInfo;
import io.queztl.api.VmInfo;
import io.queztl.api.cluster.GroupInfo;
import io.queztl.api.cluster.NodeInfo;
import io.queztl.api.resource.ImageService;
import io.queztl.api.resource.ImageSummary;
import io.queztl.api.resource.NetworkInfo;
import io.queztl.api.resource.VolumeInfo;
import io.queztl.base.files.Home;
import io.queztl.guests.distro.Distro;
import io.queztl.guests.kernel.KernelStore;
import io.queztl.guests.kernel.OwnKernel;
import io.queztl.node.DaemonClient;
import io.queztl.node.LocalNode;
import io.queztl.node.Nodes;
import io.queztl.store.cluster.MemberFile;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.Stream;

/** Looks up the names of what a node has. It starts no daemon, and never fails. */
public final class KnownNames implements Completer.Names {
    /** A user is waiting at the keyboard. */
    private static final int PATIENCE_SECONDS = 5;

    private final Home home;

    /** Creates the lookup for a node. */
    public KnownNames(Home home) {
        this.home = home;
    }

    @Override
    public List<String> of(Completer.Kind kind) {
        FutureTask<List<String>> lookup = new FutureTask<>(() -> lookUp(kind).toList());
        Thread.ofPlatform().daemon().name("queztl-names").start(lookup);
        try {
            return lookup.get(PATIENCE_SECONDS, TimeUnit.SECONDS);
        } catch (ExecutionException | TimeoutException e) {
            return List.of();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return List.of();
        }
    }

    private Stream<String> lookUp(Completer.Kind kind) throws IOException, InterruptedException {
        boolean cluster =
                home.remote() != null
                        || MemberFile.exists(home) && new DaemonClient(home).isRunning();
        Node node = cluster ? Nodes.of(home) : new LocalNode(home);
        return switch (kind) {
            case VM -> node.list(true).stream().map(VmInfo::name);
            case RUNNING -> node.list(false).stream().map(VmInfo::name);
            case STOPPED -> node.list(true).stream().filter(vm -> !vm.active()).map(VmInfo::name);
            case VM_PATH -> node.list(true).stream().map(vm -> vm.name() + ":");
            case IMAGE ->
                    Stream.concat(
                            Stream.of(ImageService.DEBIAN),
                            node.images().list().stream()
                                    .map(ImageSummary::name)
                                    .flatMap(KnownNames::forms));
            case SNAPSHOT -> node.snapshots().list().stream().map(SnapshotInfo::name);
            case VOLUME -> node.volumes().list().stream().map(VolumeInfo::name);
            case NETWORK -> node.networks().list().stream().map(NetworkInfo::name);
            case KERNEL ->
                    Stream.concat(
                            Stream.of(KernelStore.STOCK),
                            KernelStore.of(home).all().stream().map(OwnKernel::name));
            case DISTRO -> Distro.ALL.stream().map(Distro::name);
            case GROUP -> node.groups().list().stream().map(GroupInfo::name);
            case NODE ->
                    cluster
                            ? Stream.ofNullable(node.cluster().status())
                                    .flatMap(status -> status.nodes().stream())
                                    .map(NodeInfo::name)
                            : Stream.empty();
        };
    }

    /** An image of Docker Hub is usually typed without its registry. */
    private static Stream<String> forms(String image) {
        return Stream.of(image, image.replaceFirst("^docker\\.io/(library/)?", ""));
    }
}
