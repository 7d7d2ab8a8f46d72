package io.queztl.docker.grpc;

import io.queztl.api.request.Failures;
import java.io.IOException;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import org.apache.ratis.thirdparty.io.grpc.Metadata;
import org.apache.ratis.thirdparty.io.grpc.ServerCall;
import org.apache.ratis.thirdparty.io.grpc.Status;
import org.jspecify.annotations.Nullable;

/** A call of a client. One thread at a time may send, and one receive. */
public final class IncomingCall {
    private final ServerCall<Message, Message> call;
    private final Metadata metadata;

    /** Released when the call may have become ready for more, or has ended. */
    private final Semaphore changed = new Semaphore(0);

    /** The request that was asked for; an empty one follows the last. */
    private final BlockingQueue<Optional<Message>> requests = new LinkedBlockingQueue<>();

    private volatile boolean ended;
    private boolean answered; // guarded by this

    IncomingCall(ServerCall<Message, Message> call, Metadata metadata) {
        this.call = call;
        this.metadata = metadata;
    }

    /** Has a service handle the call on a new thread. */
    ServerCall.Listener<Message> listen(GrpcServer.Service service) {
        Thread handler = Thread.ofVirtual().name("queztl-grpc").start(() -> finish(serve(service)));
        return new ServerCall.Listener<>() {
            @Override
            public void onMessage(Message request) {
                requests.add(Optional.of(request));
            }

            @Override
            public void onHalfClose() {
                requests.add(Optional.empty());
            }

            @Override
            public void onReady() {
                changed.release();
            }

            @Override
            public void onCancel() {
                ended = true;
                changed.release();
                handler.interrupt();
            }
        };
    }

    private Status serve(GrpcServer.Service service) {
        try {
            service.handle(this);
            return Status.OK;
        } catch (IOException e) {
            int code = e instanceof GrpcException known ? known.status() : GrpcException.UNKNOWN;
            return Status.fromCodeValue(code).withDescription(Failures.shortened(e.getMessage()));
        } catch (InterruptedException e) {
            return Status.CANCELLED;
        } catch (RuntimeException | StackOverflowError | OutOfMemoryError e) {
            if (!ended) {
                Failures.log(method(), Failures.bug(e), e);
            }
            return Status.UNKNOWN.withDescription(Failures.shortened(Failures.bug(e)));
        }
    }

    private synchronized void finish(Status status) {
        if (!ended) {
            ended = true;
            changed.release();
            call.close(status, new Metadata());
        }
    }

    /** Such as {@code package.Service/Method}. */
    public String method() {
        return call.getMethodDescriptor().getFullMethodName();
    }

    /** A value of the client's metadata; empty if it is absent. */
    public String metadata(String name) {
        return Objects.requireNonNullElse(
                metadata.get(Metadata.Key.of(name, Metadata.ASCII_STRING_MARSHALLER)), "");
    }

    /** The next request; null after the last, and then it must not be called again. */
    public @Nullable Message receive() throws IOException {
        call.request(1);
        try {
            return requests.take().orElse(null);
        } catch (InterruptedException e) {
            throw GrpcException.interrupted();
        }
    }

    /** The only request of a call. */
    public Message request() throws IOException {
        Message request = receive();
        if (request == null) {
            throw new GrpcException(GrpcException.UNKNOWN, "the call has no request");
        }
        return request;
    }

    /** Sends a response; blocks while the client does not read. */
    public void send(Message response) throws IOException {
        try {
            while (!ended && !call.isReady()) {
                changed.acquire();
            }
        } catch (InterruptedException e) {
            throw GrpcException.interrupted();
        }
        synchronized (this) {
            if (ended) {
                throw new GrpcException(GrpcException.CANCELLED, "the call has ended");
            }
            if (!answered) {
                answered = true;
                call.sendHeaders(new Metadata());
            }
            call.sendMessage(response);
        }
    }
}
