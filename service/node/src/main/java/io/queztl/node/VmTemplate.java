package io.queztl.node;

import io.queztl.api.VmDefinition;
import io.queztl.api.control.Operation;
import io.queztl.base.files.DataFolder;
import io.queztl.base.files.FileTrees;
import io.queztl.base.files.Home;
import io.queztl.base.files.WorkFolder;
import io.queztl.store.snapshot.CloneSpec;
import io.queztl.store.snapshot.SnapshotManifest;
import java.io.IOException;
import java.nio.file.Path;
import java.util.function.Consumer;

/**
 * The saved state of a VM, from which forks start for as long as it is open. It is no snapshot of
 * the user's, and does not outlive this process.
 */
public final class VmTemplate implements AutoCloseable {
    private static final String PREFIX = "template-";

    private final LocalNode node;
    private final Path work;
    private final Path folder;

    private VmTemplate(LocalNode node, Path work) {
        this.node = node;
        this.work = work;
        folder = work.resolve("template");
    }

    private static Path root(Home home) {
        return DataFolder.of(home).resolve("templates");
    }

    /** Saves a running VM, which the template does not need afterwards. */
    public static VmTemplate save(LocalNode node, String vm) throws IOException {
        VmTemplate template =
                new VmTemplate(
                        node, WorkFolder.make(DataFolder.createPrivate(root(node.home())), PREFIX));
        try {
            node.call(vm, new Operation.Fork(template.folder.toString()));
            return template;
        } catch (RuntimeException e) {
            template.close();
            throw e;
        }
    }

    /** Deletes the templates of processes that were killed. */
    public static void deleteAbandoned(Home home) throws IOException {
        WorkFolder.clean(root(home), PREFIX);
    }

    /**
     * Starts a persistent fork, with its own host name, machine id, addresses and random numbers.
     *
     * @param vm supplies all but the spec, which is the saved VM's
     */
    public void fork(String name, VmDefinition vm, VmRegistry registry, Consumer<String> progress)
            throws IOException, InterruptedException {
        SnapshotManifest manifest = SnapshotManifest.read(folder, node.home());
        new Cloner(node, registry)
                .runPersistent(
                        vm.withSpec(CloneSpec.forked(manifest.spec(), name)),
                        folder,
                        manifest,
                        name,
                        progress);
    }

    /** Deletes the template; its forks have their own links to its files. */
    @Override
    public void close() {
        FileTrees.deleteQuietly(work);
    }
}
