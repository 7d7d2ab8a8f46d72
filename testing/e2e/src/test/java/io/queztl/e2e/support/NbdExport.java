package io.queztl.e2e.support;

import io.queztl.images.disk.DiskImage;
import io.queztl.images.disk.ImageFormat;
import io.queztl.images.disk.ImageOptions;
import io.queztl.images.disk.Images;
import io.queztl.images.disk.NbdServer;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.UnixDomainSocketAddress;
import java.nio.file.Path;

/** A disk that this process exports by NBD. */
public final class NbdExport implements AutoCloseable {
    private final DiskImage image;
    private final NbdServer server;
    private final String uri;

    /** Exports an image at a socket beside it. */
    public NbdExport(Path file, ImageFormat format) throws IOException {
        Path socket = file.resolveSibling("nbd");
        uri = "nbd+unix:///d?socket=" + socket;
        image = Images.open(file, format, ImageOptions.WRITABLE);
        server = new NbdServer(image, "d", UnixDomainSocketAddress.of(socket));
        Thread.ofPlatform().daemon().start(this::serve);
    }

    private void serve() {
        try {
            server.run();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** As {@code --disk} takes it. */
    public String uri() {
        return uri;
    }

    @Override
    public void close() throws IOException {
        server.close();
        image.close();
    }
}
