package io.queztl.gpu.opencl;

import static org.assertj.core.api.Assertions.assertThat;

import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.locks.LockSupport;

/** One session of a service, as the guest's driver would use it. */
final class Client {
    OpenClService service;
    final int session;

    /** A reply's status, fields and data. */
    record Reply(int status, Fields fields, ByteBuffer data) {}

    Client(OpenClService service) {
        this.service = service;
        session = service.open();
    }

    static Message request(Operation operation) {
        return new Message(operation.number());
    }

    static byte[] bytes(String text) {
        return text.getBytes(StandardCharsets.UTF_8);
    }

    void send(byte[] bytes) {
        assertThat(service.send(session, MemorySegment.ofArray(bytes))).isEqualTo(bytes.length);
    }

    void send(Message request) {
        send(request.finish().array());
    }

    ByteBuffer receive(long size) {
        ByteBuffer bytes = Message.buffer((int) size);
        for (long done = 0; done < size; ) {
            long count = service.receive(session, MemorySegment.ofBuffer(bytes).asSlice(done));
            assertThat(count).as("the session has not ended").isNotNegative();
            done += count;
            LockSupport.parkNanos(count == 0 ? 100_000 : 0);
        }
        return bytes;
    }

    Reply reply() {
        ByteBuffer header = receive(Message.HEADER_BYTES);
        ByteBuffer fields = receive(header.getInt(Message.FIELD_BYTES_AT));
        ByteBuffer all =
                Message.buffer(Message.HEADER_BYTES + fields.capacity()).put(header).put(fields);
        return new Reply(
                all.getInt(0), new Fields(all), receive(all.getLong(Message.DATA_BYTES_AT)));
    }

    Reply ask(Message request) {
        send(request);
        return reply();
    }

    /** Returns the fields of a reply that must report success. */
    Fields done(Message request) {
        Reply reply = ask(request);
        assertThat(reply.status)
                .withFailMessage(() -> reply.status + ": " + reply.fields.text())
                .isZero();
        return reply.fields;
    }

    int allocate(long size) {
        return done(request(Operation.ALLOCATE).int64(size)).int32();
    }

    ByteBuffer read(int buffer, long size) {
        return ask(request(Operation.READ).int32(buffer).int64(0).int64(size)).data;
    }

    static Message compile(String source, String options) {
        return request(Operation.COMPILE)
                .block(bytes(options))
                .block(bytes("/"))
                .block(bytes(source));
    }

    /** Returns the binary of an executable. */
    byte[] build(String source) {
        byte[] object = binary(done(compile(source, "").int32(0)));
        return binary(done(request(Operation.LINK).block(new byte[0]).int32(1).block(object)));
    }

    private static byte[] binary(Fields reply) {
        reply.text();
        return reply.block();
    }

    int load(byte[] binary) {
        Fields reply = done(request(Operation.LOAD).block(binary));
        reply.text();
        return reply.int32();
    }

    /** Returns the launch of a kernel whose parameters are a buffer and a {@code long}. */
    static Message run(int program, int kernel, long items, int buffer, long value) {
        return request(Operation.RUN)
                .int32(program)
                .int32(kernel)
                .int32(1)
                .int64(0)
                .int64(items)
                .int64(0)
                .int32(0)
                .int32(buffer)
                .int64(0)
                .int32(2)
                .int32(Long.BYTES)
                .int64(value);
    }
}
