package io.queztl.docker.buildx;

import io.queztl.api.spec.Digest;
import io.queztl.docker.build.LayerSource;
import io.queztl.docker.grpc.GrpcClient;
import io.queztl.docker.grpc.GrpcException;
import io.queztl.docker.grpc.Message;
import io.queztl.docker.grpc.OutgoingCall;
import io.queztl.guests.oci.Blob;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.util.List;
import java.util.Map;

/**
 * A folder of the client in the OCI image layout, reached by containerd's service {@code Content}.
 * The client maintains its {@code index.json}.
 *
 * @param id by which the session knows it
 */
record ClientStore(GrpcClient session, String id) implements LayerSource {
    private static final String SERVICE = "containerd.services.content.v1.Content/";
    private static final int MAX_DOCUMENT_BYTES = 4 << 20;
    private static final int PIECE_BYTES = 1 << 18;

    // Fields of WriteContentRequest, and its actions.
    private static final int ACTION = 1;
    private static final int REF = 2;
    private static final int TOTAL = 3;
    private static final int EXPECTED = 4;
    private static final int OFFSET = 5;
    private static final int DATA = 6;
    private static final int WRITE = 1;
    private static final int COMMIT = 2;

    private OutgoingCall call(String method) throws IOException {
        if (!id.matches("[ -~]*")) {
            throw new IOException("buildx cannot use a folder whose path is not ASCII; rename it");
        }
        return session.call(
                SERVICE + method, List.of(Map.entry("buildkit-attachable-store-id", id)));
    }

    @Override
    public byte[] manifest(String version) throws IOException {
        return blob(version);
    }

    @Override
    public byte[] blob(String digest) throws IOException {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        read(digest, MAX_DOCUMENT_BYTES, bytes);
        return bytes.toByteArray();
    }

    @Override
    public void download(String digest, long size, Path target) throws IOException {
        try (OutputStream out = Files.newOutputStream(target)) {
            read(digest, size, out);
        }
    }

    private void read(String digest, long maxBytes, OutputStream out) throws IOException {
        MessageDigest sum = Digest.start(digest);
        try (OutgoingCall call = call("Read")) {
            call.send(new Message().add(1, digest));
            call.endRequests();
            long left = maxBytes;
            for (Message each = call.receive(); each != null; each = call.receive()) {
                byte[] piece = each.bytes(2);
                left -= piece.length;
                if (left < 0) {
                    throw new IOException(
                            "its blob %s is too large".formatted(Digest.shown(digest)));
                }
                sum.update(piece);
                out.write(piece);
            }
        }
        if (!Digest.end(sum).equals(digest)) {
            throw new IOException("its blob %s is damaged".formatted(Digest.shown(digest)));
        }
    }

    /** Adds a blob, unless the folder has it. */
    void write(Blob blob) throws IOException {
        try (OutgoingCall call = call("Write");
                InputStream in = Files.newInputStream(blob.file())) {
            long offset = 0;
            for (boolean last = false; !last; ) {
                byte[] piece = in.readNBytes(PIECE_BYTES);
                last = piece.length < PIECE_BYTES;
                call.send(
                        new Message()
                                .add(ACTION, last ? COMMIT : WRITE)
                                .add(REF, blob.digest())
                                .add(TOTAL, blob.size())
                                .add(EXPECTED, blob.digest())
                                .add(OFFSET, offset)
                                .add(DATA, piece));
                Message _ = call.next();
                offset += piece.length;
            }
        } catch (GrpcException e) {
            if (e.status() != GrpcException.ALREADY_EXISTS) {
                throw e;
            }
        }
    }
}
