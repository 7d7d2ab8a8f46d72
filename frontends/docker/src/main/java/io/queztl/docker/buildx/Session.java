package io.queztl.docker.buildx;

import io.queztl.api.spec.ImageReference;
import io.queztl.docker.build.BuildClient;
import io.queztl.docker.grpc.GrpcClient;
import io.queztl.docker.grpc.GrpcException;
import io.queztl.docker.grpc.Message;
import io.queztl.docker.grpc.OutgoingCall;
import io.queztl.docker.image.ClientLogins;
import io.queztl.guests.registry.RegistryLogin;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The services of a client, apart from its folders.
 *
 * @param sent the logins that came with the request
 */
record Session(GrpcClient connection, ClientLogins sent) implements BuildClient {
    /** The header that has its id. */
    static final String ID = "x-docker-expose-session-uuid";

    private static final String CREDENTIALS = "moby.filesync.v1.Auth/Credentials";
    private static final String SECRET = "moby.buildkit.secrets.v1.Secrets/GetSecret";
    private static final String SSH = "moby.sshforward.v1.SSH/";
    private static final String UPLOAD = "moby.upload.v1.Upload/Pull";

    /** Offers a connection to the builds that name its id, until it ends. */
    static void serve(Rendezvous<GrpcClient> sessions, String id, InputStream in, OutputStream out)
            throws IOException, InterruptedException {
        try (GrpcClient client = new GrpcClient(in, out)) {
            sessions.add(id, client);
            try {
                client.run();
            } finally {
                sessions.remove(id);
            }
        }
    }

    /** The content of a {@code BytesMessage}; null at the end of a call. */
    static byte @Nullable [] bytes(@Nullable Message message) {
        return message == null ? null : message.bytes(1);
    }

    @Override
    public @Nullable RegistryLogin login(ImageReference image) throws IOException {
        if (sent.of(image) instanceof RegistryLogin known) {
            return known;
        }
        // The client knows Docker Hub by the name of its registry's host.
        String host = image.registry().replaceFirst("^docker\\.io$", "registry-1.$0");
        Message login;
        try {
            login = connection.call(CREDENTIALS, new Message().add(1, host));
        } catch (GrpcException e) {
            // Such as a credential helper's error. Most images need no login.
            return e.status() == GrpcException.UNIMPLEMENTED
                    ? null
                    : RegistryLogin.failed("the client cannot get the login: " + e.getMessage());
        }
        String user = login.text(1);
        String secret = login.text(2);
        if (secret.isEmpty()) {
            return null;
        }
        return user.isEmpty()
                ? RegistryLogin.of("", "", secret)
                : RegistryLogin.of(user, secret, "");
    }

    @Override
    public byte @Nullable [] secret(String id) throws IOException {
        try {
            return connection.call(SECRET, new Message().add(1, id)).bytes(1);
        } catch (GrpcException e) {
            if (e.status() == GrpcException.NOT_FOUND
                    || e.status() == GrpcException.UNIMPLEMENTED) {
                return null;
            }
            throw e;
        }
    }

    @Override
    public boolean hasAgent(String id) throws IOException {
        try {
            Message _ = connection.call(SSH + "CheckAgent", new Message().add(1, id));
            return true;
        } catch (GrpcException e) {
            // The client has no status of its own for an unknown id.
            if (e.status() == GrpcException.UNKNOWN
                    || e.status() == GrpcException.NOT_FOUND
                    || e.status() == GrpcException.UNIMPLEMENTED) {
                return false;
            }
            throw e;
        }
    }

    @Override
    public void forwardAgent(String id, SocketChannel guest) throws IOException {
        try (OutgoingCall call =
                connection.call(SSH + "ForwardAgent", List.of(Map.entry("buildkit.ssh.id", id)))) {
            Thread.ofVirtual().name("queztl-build-ssh").start(() -> sendRequests(guest, call));
            for (byte[] piece = bytes(call.receive());
                    piece != null;
                    piece = bytes(call.receive())) {
                guest.write(ByteBuffer.wrap(piece));
            }
        }
    }

    private static void sendRequests(SocketChannel guest, OutgoingCall call) {
        ByteBuffer piece = ByteBuffer.allocate(1 << 15);
        try {
            while (guest.read(piece.clear()) >= 0) {
                call.send(new Message().add(1, Arrays.copyOf(piece.array(), piece.position())));
            }
            call.endRequests();
        } catch (IOException | IllegalStateException e) {
            call.close(); // the step or the call has ended
        }
    }

    /** The archive that the client reads from its standard input. */
    InputStream upload(String path) throws IOException {
        List<Map.Entry<String, String>> metadata =
                List.of(Map.entry("urlhost", "buildkit-session"), Map.entry("urlpath", path));
        OutgoingCall call = connection.call(UPLOAD, metadata);
        return new PieceStream(() -> bytes(call.receive())) {
            @Override
            public void close() {
                call.close();
            }
        };
    }
}
