package io.queztl.guests.oci;

import io.queztl.api.spec.ImageReference;
import io.queztl.guests.registry.LayerProgress;
import io.queztl.guests.registry.Registry;
import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CancellationException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Downloads the layers that are not stored, a few at a time, and unpacks each from its file while
 * that grows. The files stay until all are unpacked, so that a failed or interrupted pull resumes
 * where it stopped.
 */
final class LayerDownloads implements AutoCloseable {
    private static final int PARALLEL_DOWNLOADS = 3;
    private static final int MAX_UNPACKERS = 8;
    private static final Duration MAX_AGE = Duration.ofDays(7);
    private static final long REPORT_MILLIS = 200;
    private static final long GROWTH_MILLIS = 5;

    private final Registry registry;
    private final String source;
    private final Path folder;
    private final ImageWork work;
    private final LayerProgress listener;
    private final ExecutorService downloaders =
            Executors.newFixedThreadPool(PARALLEL_DOWNLOADS, Thread.ofVirtual().factory());

    /** Virtual threads would keep the daemon's requests from their few carriers. */
    private final ExecutorService unpackers =
            Executors.newFixedThreadPool(
                    Math.clamp(
                            Runtime.getRuntime().availableProcessors(),
                            PARALLEL_DOWNLOADS,
                            MAX_UNPACKERS),
                    Thread.ofPlatform().daemon().name("queztl-unpack").factory());

    /** By digest, since an image may contain a layer several times. */
    private final Map<String, Download> downloads = new LinkedHashMap<>();

    private record Download(Layer layer, Path file, Future<?> loaded, Future<Layer> unpacked) {}

    /** Takes the layers in their order, once they are unpacked. */
    interface Receiver {
        /** An exception means that the layer is invalid. */
        void accept(Layer layer) throws IOException;
    }

    /**
     * @param image names the repository
     * @param folder holds the blobs; the caller must exclude other writers
     */
    LayerDownloads(
            Registry registry,
            ImageReference image,
            Path folder,
            ImageWork work,
            LayerProgress listener) {
        this.registry = registry;
        this.folder = folder;
        this.work = work;
        this.listener = listener;
        source = repository(image);
    }

    /** Returns a name without its tag or digest. */
    static String repository(ImageReference image) {
        return image.registry() + "/" + image.repository();
    }

    private Path file(Layer layer) {
        return folder.resolve(layer.digest().substring(layer.digest().indexOf(':') + 1));
    }

    /**
     * Gives the work all these layers, and returns them with their sizes.
     *
     * @param awaited receives the index of each layer before it is waited for
     */
    List<Layer> all(List<Layer> described, IntConsumer awaited, Receiver receiver)
            throws IOException {
        List<Layer> missing = new ArrayList<>();
        for (Layer layer : described) {
            if (!work.takeUnpacked(layer.diffId())) {
                missing.add(layer);
            }
        }
        DiskSpace.require(
                folder,
                missing.stream()
                        .mapToLong(
                                layer -> Math.max(0, layer.size() - file(layer).toFile().length()))
                        .sum());
        for (Layer layer : described) {
            boolean needed = missing.contains(layer);
            listener.layer(layer.digest(), needed ? "Pulling fs layer" : "Already exists", 0, 0);
            if (needed) {
                downloads.computeIfAbsent(layer.digest(), _ -> start(layer));
            }
        }
        List<Layer> layers = new ArrayList<>();
        for (Layer layer : described) {
            awaited.accept(layers.size());
            layers.add(finish(layer, missing.contains(layer), layers.size(), receiver));
        }
        for (Download each : downloads.values()) {
            Files.deleteIfExists(each.file);
        }
        missing.forEach(layer -> listener.layer(layer.digest(), "Pull complete", 0, 0));
        return layers;
    }

    private Download start(Layer layer) {
        Path file = file(layer);
        Future<?> loaded =
                downloaders.submit(() -> {
                    registry.download(layer.digest(), layer.size(), file);
                    return file;
                });
        return new Download(
                layer, file, loaded, unpackers.submit(() -> unpack(layer, file, loaded)));
    }

    /**
     * The file may begin with the damaged remains of an earlier pull, which the diff id reveals.
     */
    private Layer unpack(Layer layer, Path file, Future<?> loaded) throws IOException {
        if (!layer.diffId().isEmpty() && !loaded.isDone()) {
            try {
                return work.unpack(layer, new GrowingFile(file, loaded), file);
            } catch (DiskSpace.FullException e) {
                throw e;
            } catch (IOException e) {
                // The complete file decides.
            }
        }
        await(loaded, () -> {});
        return work.unpack(layer, Files.newInputStream(file), file);
    }

    private Layer finish(Layer described, boolean missing, int index, Receiver receiver)
            throws IOException {
        Download download = missing ? downloads.get(described.digest()) : null;
        if (download != null) {
            await(download.loaded, this::reportProgress);
            listener.layer(described.digest(), "Download complete", 0, 0);
            listener.layer(described.digest(), "Extracting", described.size(), described.size());
        }
        try {
            Layer layer =
                    download != null
                            ? await(download.unpacked, this::reportProgress)
                            : described.withBytes(
                                    LayerFile.bytes(
                                            LayerFile.unpacked(work.folder(), described.diffId())));
            if (!described.diffId().isEmpty() && !described.diffId().equals(layer.diffId())) {
                throw new IOException("its unpacked contents do not match their digest");
            }
            receiver.accept(layer);
            return layer.from(source);
        } catch (IOException e) {
            if (Thread.currentThread().isInterrupted() || DiskSpace.isBlamed(e, folder)) {
                throw e;
            }
            Files.deleteIfExists(file(described));
            throw ImageMaker.invalid(index, e, folder);
        }
    }

    private void reportProgress() {
        for (Download each : downloads.values()) {
            long bytes = each.file.toFile().length(); // 0 if it does not exist
            if (!each.loaded.isDone() && bytes > 0) {
                listener.layer(each.layer.digest(), "Downloading", bytes, each.layer.size());
            }
        }
    }

    private static <T> T await(Future<T> task, Runnable meanwhile) throws IOException {
        while (true) {
            try {
                return task.get(REPORT_MILLIS, TimeUnit.MILLISECONDS);
            } catch (TimeoutException e) {
                meanwhile.run();
            } catch (InterruptedException e) {
                throw interrupted();
            } catch (CancellationException e) {
                throw new InterruptedIOException("cancelled");
            } catch (ExecutionException e) {
                if (e.getCause() instanceof IOException io) {
                    throw io;
                }
                throw new IllegalStateException(e.getCause());
            }
        }
    }

    private static IOException interrupted() {
        Thread.currentThread().interrupt();
        return new InterruptedIOException("interrupted");
    }

    /** Deletes the blobs of abandoned pulls. */
    static void sweep(Path folder) throws IOException {
        Instant old = Instant.now().minus(MAX_AGE);
        for (Path file : ImageFolder.entries(folder)) {
            if (Files.getLastModifiedTime(file).toInstant().isBefore(old)) {
                Files.delete(file);
            }
        }
    }

    /** Cancels what remains, and waits until it has stopped writing. */
    @Override
    public void close() {
        for (Download each : downloads.values()) {
            each.loaded.cancel(true);
            each.unpacked.cancel(true);
        }
        downloaders.close();
        unpackers.close();
    }

    /** Reads a file until its download has ended, in whatever way. */
    private static final class GrowingFile extends InputStream {
        private final Path file;
        private final Future<?> download;
        private @Nullable InputStream in;

        GrowingFile(Path file, Future<?> download) {
            this.file = file;
            this.download = download;
        }

        @Override
        public int read() throws IOException {
            byte[] one = new byte[1];
            return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
        }

        @Override
        public int read(byte[] bytes, int start, int length) throws IOException {
            while (true) {
                boolean ended = download.isDone();
                if (in == null && Files.exists(file)) {
                    in = new FileInputStream(file.toFile());
                }
                int count = in == null ? -1 : in.read(bytes, start, length);
                if (count >= 0 || ended) {
                    return count;
                }
                try {
                    Thread.sleep(GROWTH_MILLIS);
                } catch (InterruptedException e) {
                    throw interrupted();
                }
            }
        }

        @Override
        public void close() throws IOException {
            if (in != null) {
                in.close();
            }
        }
    }
}
