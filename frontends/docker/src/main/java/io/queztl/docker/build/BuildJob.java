package io.queztl.docker.build;

import io.queztl.api.spec.ImageReference;
import io.queztl.base.files.CacheFolder;
import io.queztl.base.files.Home;
import io.queztl.docker.container.Containers;
import io.queztl.docker.dockerfile.Instruction;
import io.queztl.docker.http.DockerException;
import io.queztl.docker.image.StoredImages;
import io.queztl.guests.oci.BuildDisks;
import io.queztl.guests.oci.ImagePush;
import io.queztl.guests.oci.ImageStore;
import io.queztl.guests.oci.ImageWork;
import io.queztl.guests.oci.Layer;
import io.queztl.guests.oci.RootDisk;
import io.queztl.guests.registry.LayerProgress;
import io.queztl.vmm.config.DiskConfig;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** One request to build. It holds the temporary files and the layers until it is closed. */
public final class BuildJob implements Closeable {
    private final Containers containers;
    private final BuildClient client;
    private final BuildDisks disks;
    private final ImageWork work;
    private final BuildSources sources;
    private final StepCache cache;

    /** By the {@link CachedStep#chain} of their layers. */
    private final Map<String, DiskConfig> stacked = new HashMap<>();

    public BuildJob(Containers containers, BuildClient client) throws IOException {
        this.containers = containers;
        this.client = client;
        disks = BuildDisks.in(images().steps());
        try {
            sources = new BuildSources(disks, containers.node().home());
            work = images().store().work();
        } catch (IOException | RuntimeException e) {
            disks.close();
            throw e;
        }
        cache = new StepCache(images().steps(), work);
    }

    /** Builds an image for each platform. */
    public List<BuiltImage> run(
            List<Instruction> file, BuildOptions options, BuildProgress progress)
            throws DockerException, IOException, InterruptedException {
        for (String warning : options.warnings()) {
            progress.warning(warning);
        }
        StageWork steps = new StageWork(this, options, progress);
        BaseImages bases = new BaseImages(this, options.names(), progress);
        try {
            if (options.platforms().isEmpty()) {
                return List.of(new Build(this, options, null, bases, steps, progress).run(file));
            }
            List<BuiltImage> all = new ArrayList<>();
            for (Platform each : options.platforms()) {
                if (options.platforms().size() > 1) {
                    progress.platform(each);
                }
                all.add(new Build(this, options, each, bases, steps, progress).run(file));
            }
            return all;
        } finally {
            steps.removeVm();
            steps.cacheDisks();
        }
    }

    /**
     * Adds an image to the store.
     *
     * @return its names in full
     */
    public List<String> store(BuiltImage image, List<String> tags) throws IOException {
        List<ImageReference> names = tags.stream().map(ImageReference::parse).toList();
        ImageStore.Image stored =
                work.addImage(
                        image.document(),
                        image.layers(),
                        names.isEmpty() ? null : names.getFirst());
        for (int i = 0; i < names.size(); i++) {
            if (i > 0) {
                images().store().name(stored, names.get(i));
            }
            images().report("tag", image.id(), names.get(i).toString());
        }
        return names.stream().map(ImageReference::toString).toList();
    }

    /** Begins to send blobs to a repository, with the client's login. */
    public ImagePush.Transfer push(ImageReference target, BuildProgress progress)
            throws IOException {
        Home home = containers.node().home();
        return new ImagePush(CacheFolder.of(home), home, progress::remark)
                .as(client.login(target))
                .open(target, work, LayerProgress.NONE);
    }

    /** The image store, with the client's login for a repository. */
    ImageStore store(ImageReference repository, BuildProgress progress) throws IOException {
        return images().store(progress::remark).as(client.login(repository));
    }

    /** The files of some layers, for reading. */
    public DiskConfig disk(List<Layer> layers) throws IOException {
        String chain = CachedStep.chain(layers);
        DiskConfig disk = stacked.get(chain);
        if (disk == null) {
            disk =
                    RootDisk.config(
                            cache.disk(layers) instanceof Path cached ? cached : work.disk(layers));
            stacked.put(chain, disk);
        }
        return disk;
    }

    public BuildSources sources() {
        return sources;
    }

    public ImageWork work() {
        return work;
    }

    public StoredImages images() {
        return containers.images();
    }

    public BuildDisks disks() {
        return disks;
    }

    Containers containers() {
        return containers;
    }

    BuildClient client() {
        return client;
    }

    StepCache cache() {
        return cache;
    }

    @Override
    public void close() throws IOException {
        boolean interrupted = Thread.interrupted(); // else files could not be locked
        try (BuildDisks _ = disks;
                ImageWork _ = work) {
            sources.close();
        } finally {
            cache.finish();
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }
}
