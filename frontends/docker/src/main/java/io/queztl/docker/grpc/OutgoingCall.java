package io.queztl.docker.grpc;

import java.io.IOException;
import java.net.ProtocolException;
import java.util.Objects;
import org.apache.ratis.thirdparty.io.grpc.Status;
import org.apache.ratis.thirdparty.io.grpc.StatusException;
import org.apache.ratis.thirdparty.io.grpc.stub.BlockingClientCall;
import org.jspecify.annotations.Nullable;

/** A call of the engine. Its methods throw {@link GrpcException} if its status is not OK. */
public final class OutgoingCall implements AutoCloseable {
    private final BlockingClientCall<Message, Message> call;

    OutgoingCall(BlockingClientCall<Message, Message> call) {
        this.call = call;
    }

    /** Sends a request; blocks while the other side does not read. */
    public void send(Message request) throws IOException {
        try {
            call.write(request);
        } catch (StatusException | InterruptedException e) {
            throw failure(e);
        }
    }

    /** Tells the other side that no more requests follow. */
    public void endRequests() {
        call.halfClose();
    }

    /** The next response; null after the last. */
    public @Nullable Message receive() throws IOException {
        try {
            return call.read();
        } catch (StatusException | InterruptedException e) {
            throw failure(e);
        }
    }

    /** The next response, which must exist. */
    public Message next() throws IOException {
        Message response = receive();
        if (response == null) {
            throw new ProtocolException("the client has ended a call too early");
        }
        return response;
    }

    private static IOException failure(Exception e) {
        if (e instanceof StatusException failed) {
            Status status = failed.getStatus();
            return new GrpcException(
                    status.getCode().value(),
                    Objects.requireNonNullElse(status.getDescription(), status.getCode().name()));
        }
        return GrpcException.interrupted();
    }

    /** Cancels the call, unless it has ended. */
    @Override
    public void close() {
        call.cancel("the engine needs no more", null);
    }
}
