package io.queztl.docker.build;

import io.queztl.base.CommandException;
import io.queztl.base.QueztlVersion;
import io.queztl.guests.oci.ImageWork;
import io.queztl.guests.oci.Layer;
import io.queztl.guests.oci.StepStore;
import io.queztl.linux.Log;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** The host's build cache, as one build uses it. */
final class StepCache {
    private final StepStore store;
    private final ImageWork work;

    /** The names of the records that were read or written, in order. */
    private final Set<String> used = new LinkedHashSet<>();

    private boolean grown;

    /** Makes a layer from others. */
    @FunctionalInterface
    interface Derivation {
        Layer make() throws IOException;
    }

    StepCache(StepStore store, ImageWork work) {
        this.store = store;
        this.work = work;
    }

    /** The result of a step, whose layer the build then has; null if it is not cached. */
    StepStore.@Nullable Step find(String key, String below) throws IOException {
        String name = CachedStep.digest(key, below);
        StepStore.Step step = store.find(name);
        if (step == null || (step.layer() instanceof Layer layer && !work.take(layer))) {
            return null;
        }
        used.add(name);
        return step;
    }

    /** Caches the result of a step, in place of any earlier one. */
    void keep(String key, String below, StepStore.Step step) {
        String name = CachedStep.digest(key, below);
        try {
            grown = true;
            store.keep(name, step, work);
            used.add(name);
        } catch (IOException | CommandException e) {
            Log.warn(
                    StepCache.class,
                    "cannot cache a build step",
                    e,
                    "the next build repeats it; check the free space with 'queztl df'");
        }
    }

    /** A layer that depends only on some others, and is made once. */
    Layer derived(String how, List<Layer> from, Derivation derivation) throws IOException {
        String below = CachedStep.chain(from);
        if (find(how, below) instanceof StepStore.Step step
                && step.layer() instanceof Layer known) {
            return known;
        }
        Layer layer = derivation.make();
        keep(how, below, new StepStore.Step(Instant.now(), layer));
        return layer;
    }

    /** The disk of some layers, if an earlier build has cached it. */
    @Nullable Path disk(List<Layer> layers) {
        Path disk = store.takeDisk(nameOfDisk(layers), layers, work);
        if (disk != null) {
            used.add(nameOfDisk(layers));
        }
        return disk;
    }

    /** Caches the disk of some layers, unless it came from the cache. */
    void keepDisk(List<Layer> layers, Path disk) {
        try {
            if (used.add(nameOfDisk(layers))) {
                store.keepDisk(nameOfDisk(layers), disk, layers);
            }
        } catch (IOException | CommandException e) {
            Log.debug(StepCache.class, "caching a disk, which only saves time", new IOException(e));
        }
    }

    private static String nameOfDisk(List<Layer> layers) {
        return CachedStep.digest("disk", QueztlVersion.TEXT, CachedStep.chain(layers));
    }

    /** Records which steps were used, and keeps the cache within its limits. */
    void finish() {
        try {
            store.used(List.copyOf(used));
            if (grown) {
                store.trim();
            }
        } catch (IOException | CommandException e) {
            Log.warn(
                    StepCache.class,
                    "cannot trim the build cache",
                    e,
                    "run 'docker builder prune'");
        }
    }
}
