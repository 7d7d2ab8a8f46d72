package io.queztl.guests.oci;

import io.queztl.guests.registry.LayerProgress;
import io.queztl.guests.registry.Registry;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * Downloads the layers of an image, a few at a time. Each stays in a cache file until the image is
 * complete, so that a failed or interrupted pull resumes where it stopped.
 */
final class LayerDownloads implements AutoCloseable {
    private static final int PARALLEL_DOWNLOADS = 3;
    private static final Duration MAX_AGE = Duration.ofDays(7);
    private static final long REPORT_MILLIS = 200;

    private final Registry registry;
    private final Path folder;
    private final ExecutorService threads =
            Executors.newFixedThreadPool(PARALLEL_DOWNLOADS, Thread.ofVirtual().factory());
    private final LayerProgress listener;
    private final Map<Path, Download> files = new HashMap<>();

    private final List<ImageBlobs> stored;

    /** The layers that other images provide, by digest. */
    private final Map<String, Path> reused = new HashMap<>();

    private record Download(String digest, long size, Future<?> done) {}

    /**
     * @param folder holds the layer files; the caller must exclude other writers
     * @param stored the images whose layers need no download
     */
    LayerDownloads(
            Registry registry, Path folder, List<ImageBlobs> stored, LayerProgress listener) {
        this.stored = stored;
        this.listener = listener;
        this.registry = registry;
        this.folder = folder;
    }

    private Path file(String digest) {
        return folder.resolve(digest.substring(digest.indexOf(':') + 1));
    }

    private boolean isStored(String digest, long size) {
        return reused.computeIfAbsent(
                        digest,
                        _ ->
                                stored.stream()
                                        .flatMap(image -> image.layers().stream())
                                        .map(Layer::blob)
                                        .filter(blob ->
                                                blob.digest().equals(digest)
                                                        && blob.size() == size
                                                        && blob.isIntact())
                                        .map(Blob::file)
                                        .findFirst()
                                        .orElse(null))
                != null;
    }

    /** Reports a step of a layer, unless another image has provided it. */
    void report(String digest, String status, long bytes) {
        if (!reused.containsKey(digest)) {
            listener.layer(digest, status, bytes, bytes);
        }
    }

    /** Returns how many bytes of a layer are still missing. */
    long missing(String digest, long size) throws IOException {
        if (isStored(digest, size)) {
            return 0;
        }
        Path file = file(digest);
        return Files.exists(file) ? Math.max(0, size - Files.size(file)) : size;
    }

    /** Starts downloading a layer; an image may contain the same layer several times. */
    void start(String digest, long size) {
        if (isStored(digest, size)) {
            listener.layer(digest, "Already exists", 0, 0);
            return;
        }
        listener.layer(digest, "Pulling fs layer", 0, 0);
        files.computeIfAbsent(
                file(digest),
                file ->
                        new Download(
                                digest,
                                size,
                                threads.submit(() -> {
                                    registry.download(digest, size, file);
                                    return file;
                                })));
    }

    private void reportProgress() {
        for (Map.Entry<Path, Download> each : files.entrySet()) {
            Download layer = each.getValue();
            long bytes = each.getKey().toFile().length(); // 0 if it does not exist
            if (!layer.done.isDone() && bytes > 0) {
                listener.layer(layer.digest, "Downloading", bytes, layer.size);
            }
        }
    }

    /** Waits for a layer that was started. */
    Path await(String digest) throws IOException {
        Path existing = reused.get(digest);
        if (existing != null) {
            return existing;
        }
        Path file = file(digest);
        Future<?> done = Objects.requireNonNull(files.get(file)).done;
        try {
            while (!isDone(done)) {
                reportProgress();
            }
            listener.layer(digest, "Download complete", 0, 0);
            return file;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("interrupted", e);
        } catch (ExecutionException e) {
            if (e.getCause() instanceof IOException io) {
                throw io;
            }
            throw new IllegalStateException(e.getCause());
        }
    }

    private static boolean isDone(Future<?> download)
            throws InterruptedException, ExecutionException {
        try {
            download.get(REPORT_MILLIS, TimeUnit.MILLISECONDS);
            return true;
        } catch (TimeoutException e) {
            return false;
        }
    }

    /** Deletes an invalid layer, so that the next pull does not reuse it. */
    void discard(String digest) throws IOException {
        Files.deleteIfExists(file(digest));
    }

    /** Deletes all layers that were started. */
    void discard() throws IOException {
        for (Path file : files.keySet()) {
            Files.deleteIfExists(file);
        }
    }

    /** Deletes the layers of abandoned pulls. */
    static void sweep(Path folder) throws IOException {
        Instant old = Instant.now().minus(MAX_AGE);
        try (var all = Files.list(folder)) {
            for (Path file : all.toList()) {
                if (Files.getLastModifiedTime(file).toInstant().isBefore(old)) {
                    Files.delete(file);
                }
            }
        }
    }

    /** Cancels the remaining downloads, and waits until they have stopped writing. */
    @Override
    public void close() {
        threads.shutdownNow();
        threads.close();
    }
}
