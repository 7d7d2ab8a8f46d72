package io.queztl.e2e.daemon;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.queztl.api.Node;
import io.queztl.api.VmInfo;
import io.queztl.api.resource.ImageSummary;
import io.queztl.api.resource.NetworkInfo;
import io.queztl.api.spec.ImageReference;
import io.queztl.base.CommandException;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.Home;
import io.queztl.base.process.ProcessText;
import io.queztl.e2e.support.OwnFolders;
import io.queztl.e2e.support.RawHttp;
import io.queztl.e2e.support.SharedImage;
import io.queztl.limits.Evidence;
import io.queztl.node.LocalNode;
import io.queztl.store.network.NetworkFolders;
import io.queztl.store.snapshot.ReadyStore;
import java.io.File;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.json.JsonMapper;

/**
 * The daemon of {@link DaemonFixture}, which one test uses at a time. After a failed test its state
 * is unknown, so the next test gets a new one.
 */
final class SharedDaemon implements AutoCloseable {
    /** Removed VMs have ended, so only their helpers and the daemon's threads may need time. */
    private static final Duration LEAK_LIMIT = Duration.ofMinutes(1);

    /** The stores' own folders, locks and logs, which appear on first use. */
    private static final Pattern OF_STORES =
            Pattern.compile(
                    "(vms|volumes|networks|snapshots|images|ready|twins|owners|pools|\\.build-secrets|\\.grants)(/(names|events))?"
                            + "|(vms/\\.logs|daemon|audit)(/.*)?|(.*/)?\\.?lock");

    private final Set<String> classImages = new HashSet<>();
    private Set<String> imagesBefore = Set.of();
    private List<String> filesBefore = List.of();

    /** Outlives a failed test's daemon, until the evidence has been copied. */
    private @Nullable OwnFolders own;

    private @Nullable RunningDaemon daemon;

    /** Returns the daemon, and starts it if there is none. */
    RunningDaemon acquire() throws IOException {
        if (daemon == null) {
            close();
            own = new OwnFolders(Files.createTempDirectory(Path.of("/tmp"), "qd"));
        }
        Evidence.include(own().folder());
        if (daemon == null) {
            daemon = RunningDaemon.start(own());
        }
        imagesBefore = images();
        filesBefore = files();
        return daemon;
    }

    OwnFolders own() {
        return Objects.requireNonNull(own);
    }

    /** Ends a use: removes what a successful test has made, and fails if anything is left. */
    void release(boolean failed) throws Exception {
        boolean clean = false;
        try {
            if (!failed && daemon != null) {
                cleanAndCheck(daemon);
                clean = true;
            }
        } finally {
            if (!clean && own != null) {
                daemon = null;
                OwnFolders.endProcesses(own.folder());
            }
        }
    }

    private void cleanAndCheck(RunningDaemon used) throws Exception {
        assertThat(used.process().isAlive()).as("the shared daemon is alive").isTrue();
        removeObjects();
        await("the end of what the test has made")
                .atMost(LEAK_LIMIT)
                .untilAsserted(() -> assertThat(traces()).as("leaks").isEmpty());
        assertThat(used.log()).as("the daemon's log").doesNotContainPattern("(?m)^\\S+ ERROR ");
    }

    private Home home() {
        return new Home(Map.copyOf(own().builder().environment()));
    }

    private FrontEnd.Docker docker() {
        return new FrontEnd.Docker(
                own().folder().resolve("queztl/docker-engine"), new LocalNode(home()));
    }

    /** Only the engine knows the containers that are no VMs, such as Ryuk. */
    private List<String> containers() throws IOException {
        return JsonMapper.shared()
                .readTree(docker().send("GET /containers/json?all=1", ""))
                .valueStream()
                .map(each -> each.path("Id").asString())
                .toList();
    }

    private void removeObjects() throws Exception {
        for (String id : containers()) {
            // The status is not checked, since one with --rm may be gone already.
            RawHttp.ask(
                    UnixDomainSocketAddress.of(docker().socket()),
                    RawHttp.request("DELETE /containers/" + id + "?force=1&v=1", ""));
        }
        Node node = new LocalNode(home());
        await("the removal of all VMs")
                .atMost(LEAK_LIMIT)
                .ignoreException(CommandException.class)
                .until(() -> {
                    List<VmInfo> vms = node.list(true);
                    for (VmInfo vm : vms) {
                        node.remove(vm.key(), true);
                    }
                    return vms.isEmpty();
                });
        node.snapshots().list().forEach(each -> node.snapshots().remove(each.name()));
        node.volumes().list().forEach(each -> node.volumes().remove(each.name()));
        node.networks().list().forEach(each -> node.networks().remove(each.name()));
        ReadyStore ready = new ReadyStore(home());
        ready.list().forEach(each -> ready.remove(each.key()));
        newImages().forEach(this::removeImage);
    }

    private Set<String> images() {
        return new LocalNode(home())
                .images().list().stream().map(ImageSummary::name).collect(Collectors.toSet());
    }

    private List<String> newImages() {
        return images().stream()
                .filter(name ->
                        !imagesBefore.contains(name)
                                && !classImages.contains(name)
                                && !SharedImage.is(name))
                .toList();
    }

    private void removeImage(String name) {
        new LocalNode(home()).images().remove(ImageReference.parse(name));
    }

    void keepImagesForClass() {
        classImages.addAll(newImages());
        filesBefore = files();
    }

    void removeClassImages() {
        classImages.forEach(this::removeImage);
        classImages.clear();
    }

    /** Returns the containers, images, files and processes that have come since the test began. */
    List<String> traces() throws Exception {
        List<String> all = new ArrayList<>();
        containers().forEach(id -> all.add("container " + id));
        newImages().forEach(name -> all.add("image " + name));
        files().stream()
                .filter(path -> !filesBefore.contains(path) && !OF_STORES.matcher(path).matches())
                .forEach(path -> all.add("file " + path));
        String folder = own().folder().toString();
        ProcessHandle.allProcesses()
                .filter(each -> folder.equals(ProcessText.environment(each).get("XDG_RUNTIME_DIR")))
                .filter(each -> !belongsToDaemon(each))
                .forEach(each ->
                        all.add("process " + each.pid() + " " + ProcessText.commandLine(each)));
        return all;
    }

    /**
     * The entries of the data and runtime folders, which include each VM, volume, network and
     * socket.
     */
    private List<String> files() {
        List<String> all = new ArrayList<>();
        addEntries(own().folder().resolve("queztl").toFile(), "", 3, all);
        // The default network's folder stays, but not the sockets in it.
        all.remove(
                "networks/" + NetworkFolders.of(home()).folder(NetworkInfo.DEFAULT).getFileName());
        return all;
    }

    /** Unlike {@link Files#walk}, this accepts that a folder vanishes. */
    private static void addEntries(File folder, String prefix, int depth, List<String> all) {
        for (String name : Objects.requireNonNullElse(folder.list(), new String[0])) {
            all.add(prefix + name);
            if (depth > 1) {
                addEntries(new File(folder, name), prefix + name + "/", depth - 1, all);
            }
        }
    }

    /** Whether it is the daemon, its standby runner, or a process of that runner's warm-up. */
    private boolean belongsToDaemon(ProcessHandle process) {
        return process.pid() == Objects.requireNonNull(daemon).pid()
                || RunningDaemon.isStandby(process)
                || process.parent().filter(RunningDaemon::isStandby).isPresent();
    }

    @Override
    public void close() {
        if (own != null) {
            OwnFolders.endProcesses(own.folder());
            FileTrees.deleteQuietly(own.folder());
        }
    }
}
