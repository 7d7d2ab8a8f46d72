package io.queztl.daemon;

import io.queztl.api.access.Role;
import io.queztl.api.spec.VmSpec;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.linux.Log;
import io.queztl.store.snapshot.SnapshotArchive;
import io.queztl.store.snapshot.SnapshotImport;
import io.queztl.store.snapshot.SnapshotStore;
import java.io.FilterOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.Map;
import java.util.Objects;
import org.eclipse.jetty.server.Request;

/** Exports and imports the snapshots of this node. */
final class SnapshotFileRoutes {
    private static final String EXPORT = "snapshot.export";
    private static final String IMPORT = "snapshot.import";

    private final Home home;
    private final Auditor auditor;

    private SnapshotFileRoutes(Home home, Auditor auditor) {
        this.home = home;
        this.auditor = auditor;
    }

    static void addTo(Router router, Home home, Auditor auditor) {
        SnapshotFileRoutes all = new SnapshotFileRoutes(home, auditor);
        router.add(Role.OPERATOR, "GET", "/v1/snapshots/{snapshot}/export", all::export);
        router.add(Role.OPERATOR, "POST", "/v1/snapshots", all::receive);
    }

    private void export(Exchange exchange) throws Problem, IOException {
        String name = exchange.path("snapshot");
        VmSpec saved = exchange.node().snapshots().inspect(name).spec();
        exchange.unlessAdmin(EXPORT, name, host -> host.checkSaved(saved));
        SnapshotStore store = SnapshotStore.of(home);
        if (!store.has(name)) {
            throw new Problem(
                    409,
                    "snapshot '%s' is on another node; export it through that node's daemon."
                            .formatted(name));
        }
        auditor.done(exchange.caller(), EXPORT, name);
        OutputStream response = exchange.stream("application/octet-stream");
        SnapshotArchive.write(
                store.folder(name),
                new FilterOutputStream(response) {
                    @Override
                    public void write(byte[] bytes, int offset, int length) throws IOException {
                        out.write(bytes, offset, length);
                    }

                    /** A failure closes it too, and must not look like the archive's end. */
                    @Override
                    public void close() {}
                });
        response.close();
        exchange.callback().succeeded();
    }

    private void receive(Exchange exchange) throws Problem, IOException, InterruptedException {
        String requested = exchange.query("name");
        String subject = Objects.toString(requested, "");
        boolean hostAccess = exchange.flag("hostAccess");
        if (hostAccess) {
            exchange.unlessAdmin(IMPORT, subject, _ -> exchange.caller().require(Role.ADMIN));
        }
        exchange.request().addIdleTimeoutListener(e -> false);
        InputStream body = Request.asInputStream(exchange.request());
        String name;
        try {
            name =
                    new SnapshotImport(home, "the archive", requested, hostAccess)
                            .read(
                                    body,
                                    saved ->
                                            exchange.unlessAdmin(
                                                    IMPORT,
                                                    subject,
                                                    host -> host.checkSaved(saved)));
        } catch (CommandException e) {
            if (e.code() != ErrorCode.DENIED) {
                auditor.failed(exchange.caller(), IMPORT, subject, e);
            }
            throw e;
        } finally {
            drain(body);
        }
        auditor.done(exchange.caller(), IMPORT, name + (hostAccess ? " with host access" : ""));
        exchange.json(201, Map.of("name", name));
    }

    /** A client that is still sending may miss the response. */
    private static void drain(InputStream body) {
        try {
            body.transferTo(OutputStream.nullOutputStream());
        } catch (IOException e) {
            Log.debug(SnapshotFileRoutes.class, "an upload", e);
        }
    }
}
