package io.queztl.node;

import io.queztl.api.ForkOptions;
import io.queztl.api.VmDefinition;
import io.queztl.api.control.Operation;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.RuntimeFolder;
import io.queztl.store.snapshot.CloneSpec;
import io.queztl.store.snapshot.SnapshotManifest;
import io.queztl.store.snapshot.SnapshotStore;
import io.queztl.store.vm.StoredDefinition;
import io.queztl.store.vm.StoredVm;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Forks a running VM: saves it to a temporary snapshot, and starts the copies from that. */
final class Forker {
    private final LocalNode node;
    private final VmRegistry registry;

    /** The names of the forks that any thread is starting on this node. */
    private final Set<String> reserved;

    /** The result of one start, which is reported when those of the earlier names have been. */
    private record Attempt(List<String> lines, @Nullable CommandException failure) {}

    Forker(LocalNode node, Set<String> reserved, VmRegistry registry) {
        this.registry = registry;
        this.reserved = reserved;
        this.node = node;
    }

    List<String> fork(
            String vm, ForkOptions options, Consumer<String> progress, Consumer<String> started)
            throws IOException, InterruptedException {
        List<String> names = new ArrayList<>();
        try {
            reserve(vm, options, names);
            SnapshotStore.of(node.home())
                    .<IOException>withTemporary(
                            "fork",
                            folder -> {
                                node.call(vm, new Operation.Fork(folder.toString()));
                                Source source = new Source(folder, parent(vm), options);
                                startAll(source, names, progress, started);
                            });
            return names;
        } finally {
            names.forEach(reserved::remove);
        }
    }

    /** Adds the first available names to the list. */
    private void reserve(String vm, ForkOptions options, List<String> names)
            throws IOException, InterruptedException {
        Set<String> taken = new HashSet<>(node.runningNames());
        taken.addAll(registry.namesElsewhere());
        // An id is too long to be the start of a name.
        StoredVm stored = node.store().find(vm);
        String own = stored != null && stored.id().equals(vm) ? stored.title() : vm;
        for (int number = 1; names.size() < options.copies(); number++) {
            String name = (options.prefix() == null ? own : options.prefix()) + "-" + number;
            if (!RuntimeFolder.NAME.matcher(name).matches()) {
                throw CommandException.usage(
                        "invalid VM name '%s'; choose another prefix with --name.".formatted(name));
            }
            if (!taken.contains(name) && isAvailable(name, options) && reserved.add(name)) {
                names.add(name);
            }
        }
    }

    /** A persistent fork takes the name of a stopped fork, which is renamed, but of no other VM. */
    private boolean isAvailable(String name, ForkOptions options) {
        StoredVm other = node.store().find(name);
        return other == null
                || !options.autoRemove()
                        && !other.running()
                        && other.metadata().labels().containsKey(ForkOptions.LABEL);
    }

    /** Returns the definition of the running VM; null if it is transient. */
    private @Nullable VmDefinition parent(String vm) {
        StoredVm stored = node.store().find(vm);
        return stored != null && stored.running()
                ? StoredDefinition.read(stored, node.home())
                : null;
    }

    /** Starts as many at a time as the host has CPUs. */
    private static void startAll(
            Source source, List<String> names, Consumer<String> progress, Consumer<String> started)
            throws IOException, InterruptedException {
        CommandException failure = null;
        ExecutorService threads =
                Executors.newFixedThreadPool(
                        Math.min(names.size(), Runtime.getRuntime().availableProcessors()));
        try {
            List<Future<Attempt>> attempts = new ArrayList<>();
            for (String name : names) {
                attempts.add(threads.submit(() -> source.start(name)));
            }
            for (int i = 0; i < names.size(); i++) {
                Attempt attempt = attempts.get(i).get();
                attempt.lines().forEach(progress);
                if (attempt.failure() == null) {
                    started.accept(names.get(i));
                } else {
                    if (failure != null) {
                        progress.accept("queztl: " + failure.getMessage());
                    }
                    failure = attempt.failure();
                }
            }
        } catch (ExecutionException e) {
            throw new IllegalStateException("a fork failed unexpectedly", e.getCause());
        } finally {
            // The temporary snapshot must outlive the starts that read it.
            threads.shutdownNow();
            threads.close();
        }
        if (failure != null) {
            throw failure;
        }
    }

    /** The saved state that all forks of one call start from. */
    private final class Source {
        private final Cloner cloner = new Cloner(node, registry);
        private final Path folder;
        private final SnapshotManifest manifest;
        private final @Nullable VmDefinition parent;
        private final boolean autoRemove;

        Source(Path folder, @Nullable VmDefinition parent, ForkOptions options) {
            this.folder = folder;
            this.parent = parent;
            manifest = SnapshotManifest.read(folder, node.home());
            autoRemove = options.autoRemove();
        }

        Attempt start(String name) throws InterruptedException {
            List<String> lines = new ArrayList<>();
            try {
                if (autoRemove) {
                    cloner.runTransient(manifest.forked(folder, name), lines::add);
                } else {
                    cloner.runPersistent(definition(name), folder, manifest, name, lines::add);
                }
                return new Attempt(lines, null);
            } catch (CommandException | IOException e) {
                ErrorCode code =
                        e instanceof CommandException known ? known.code() : ErrorCode.HOST_FAILURE;
                String message = "fork '%s' did not start: %s".formatted(name, e.getMessage());
                return new Attempt(lines, new CommandException(code, message, e));
            }
        }

        /**
         * A fork has its parent's health check. It has neither its restart policy nor its labels,
         * by which other tools would take it for one of their own VMs.
         */
        private VmDefinition definition(String name) {
            VmDefinition definition =
                    VmDefinition.of(CloneSpec.forked(manifest.spec(), name))
                            .withLabels(Map.of(ForkOptions.LABEL, manifest.vm()));
            return parent == null
                    ? definition
                    : definition.withHealth(parent.health()).withFolder(parent.folder());
        }
    }
}
