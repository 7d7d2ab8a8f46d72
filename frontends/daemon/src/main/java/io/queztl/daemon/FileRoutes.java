package io.queztl.daemon;

import io.queztl.api.access.Role;
import io.queztl.base.process.InputSource;
import io.queztl.node.GuestFiles;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import org.eclipse.jetty.server.Request;

/** {@code /v1/vms/NAME/files}: a guest's file as bytes, or a folder as a tar archive. */
final class FileRoutes {
    private FileRoutes() {}

    static void addTo(Router router) {
        router.add(Role.OPERATOR, "GET", "/v1/vms/{vm}/files", FileRoutes::read);
        router.add(Role.OPERATOR, "PUT", "/v1/vms/{vm}/files", FileRoutes::write);
    }

    private static GuestFiles.Remote place(Exchange exchange) throws Problem {
        String path = exchange.query("path");
        if (path == null || !path.startsWith("/") || path.contains("\0")) {
            throw new Problem(400, "'path' must be an absolute path in the guest.");
        }
        exchange.request().addIdleTimeoutListener(e -> false);
        return new GuestFiles.Remote(exchange.path("vm"), path);
    }

    private static GuestFiles files(Exchange exchange) {
        return new GuestFiles(
                exchange.node(),
                new PrintStream(OutputStream.nullOutputStream(), false, StandardCharsets.UTF_8));
    }

    private static void read(Exchange exchange) throws Problem, IOException {
        GuestFiles.Remote source = place(exchange);
        boolean archive = exchange.flag("archive");
        GuestFiles files = files(exchange);
        files.require(source, archive);
        OutputStream out = exchange.stream("application/octet-stream");
        if (archive) {
            files.archiveOut(source, out);
        } else {
            files.read(source, out);
        }
        out.close(); // not after a failure, which must not look like the file's end
        exchange.callback().succeeded();
    }

    private static void write(Exchange exchange) throws Problem, IOException {
        GuestFiles.Remote target = place(exchange);
        Upload body = new Upload(Request.asInputStream(exchange.request()));
        if (exchange.flag("archive")) {
            files(exchange).archiveIn(InputSource.of(body), target);
        } else {
            files(exchange).write(InputSource.of(body), () -> body.complete, target);
        }
        exchange.noContent();
    }

    /** To the guest, a broken upload looks like a shorter one. */
    private static final class Upload extends FilterInputStream {
        private volatile boolean complete;

        Upload(InputStream in) {
            super(in);
        }

        @Override
        public int read(byte[] target, int offset, int length) throws IOException {
            int count = in.read(target, offset, length);
            complete = count < 0;
            return count;
        }
    }
}
