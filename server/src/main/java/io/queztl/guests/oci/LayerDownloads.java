package io.queztl.guests.oci;

import io.queztl.guests.registry.LayerProgress;
import io.queztl.guests.registry.Registry;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * The layers of an image on their way, some at a time. Each is a file in a folder of the cache and
 * stays there until the image is made: a pull that fails, or is ended, goes on where it stopped.
 */
final class LayerDownloads implements AutoCloseable {
    private static final int AT_A_TIME = 3;
    private static final Duration KEPT = Duration.ofDays(7);
    private static final long TELL_MILLIS = 200;

    private final Registry registry;
    private final Path folder;
    private final ExecutorService threads =
            Executors.newFixedThreadPool(AT_A_TIME, Thread.ofVirtual().factory());
    private final LayerProgress told;
    private final Map<Path, Download> files = new HashMap<>();

    private record Download(String digest, long size, Future<?> done) {}

    /**
     * @param folder where they are kept; nobody else writes there at the same time
     */
    LayerDownloads(Registry registry, Path folder, LayerProgress told) {
        this.told = told;
        this.registry = registry;
        this.folder = folder;
    }

    private Path file(String digest) {
        return folder.resolve(digest.substring(digest.indexOf(':') + 1));
    }

    /** How many bytes of a layer are not there yet. */
    long missing(String digest, long size) throws IOException {
        Path file = file(digest);
        return Files.exists(file) ? Math.max(0, size - Files.size(file)) : size;
    }

    /** Has a layer fetched; an image may have the same one several times. */
    void start(String digest, long size) {
        told.layer(digest, "Pulling fs layer", 0, 0);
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

    private void tell() {
        for (Map.Entry<Path, Download> each : files.entrySet()) {
            Download layer = each.getValue();
            long bytes = each.getKey().toFile().length(); // 0 if it is not there
            if (!layer.done.isDone() && bytes > 0) {
                told.layer(layer.digest, "Downloading", bytes, layer.size);
            }
        }
    }

    /** Waits for a layer that was started. */
    Path await(String digest) throws IOException {
        Path file = file(digest);
        Future<?> done = Objects.requireNonNull(files.get(file)).done;
        try {
            while (!isDone(done)) {
                tell();
            }
            told.layer(digest, "Download complete", 0, 0);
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
            download.get(TELL_MILLIS, TimeUnit.MILLISECONDS);
            return true;
        } catch (TimeoutException e) {
            return false;
        }
    }

    /** Deletes a layer that is of no use: next time it would be as bad. */
    void discard(String digest) throws IOException {
        Files.deleteIfExists(file(digest));
    }

    /** Deletes all that was started. */
    void discard() throws IOException {
        for (Path file : files.keySet()) {
            Files.deleteIfExists(file);
        }
    }

    /** Deletes what pulls have left that nobody went on with. */
    static void sweep(Path folder) throws IOException {
        Instant old = Instant.now().minus(KEPT);
        try (var all = Files.list(folder)) {
            for (Path file : all.toList()) {
                if (Files.getLastModifiedTime(file).toInstant().isBefore(old)) {
                    Files.delete(file);
                }
            }
        }
    }

    /** Ends what is still on its way and waits for it, so that nobody writes any more. */
    @Override
    public void close() {
        threads.shutdownNow();
        threads.close();
    }
}
