package io.queztl.docker.grpc;

import java.io.IOException;
import java.io.InputStream;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.thirdparty.com.google.protobuf.UnknownFieldSet;
import org.apache.ratis.thirdparty.io.grpc.MethodDescriptor;
import org.apache.ratis.thirdparty.io.grpc.Status;

/** A protocol buffer, whose fields are read and added by their numbers. Absent fields are empty. */
public final class Message {
    private static final MethodDescriptor.Marshaller<Message> MARSHALLER =
            new MethodDescriptor.Marshaller<>() {
                @Override
                public InputStream stream(Message message) {
                    return message.fields.toByteString().newInput();
                }

                @Override
                public Message parse(InputStream in) {
                    try {
                        return new Message(UnknownFieldSet.parseFrom(in));
                    } catch (IOException e) {
                        throw Status.INVALID_ARGUMENT
                                .withDescription("a message is malformed")
                                .asRuntimeException();
                    }
                }
            };

    private UnknownFieldSet fields;

    /** Creates one without fields. */
    public Message() {
        this(UnknownFieldSet.getDefaultInstance());
    }

    private Message(UnknownFieldSet fields) {
        this.fields = fields;
    }

    /** Describes a method that takes and returns any number of messages. */
    static MethodDescriptor<Message, Message> method(String name) {
        return MethodDescriptor.newBuilder(MARSHALLER, MARSHALLER)
                .setType(MethodDescriptor.MethodType.BIDI_STREAMING)
                .setFullMethodName(name)
                .build();
    }

    /** The bytes that stand for it in a call or in another message. */
    public byte[] encoded() {
        return fields.toByteArray();
    }

    // ---- reading

    /** Whether a field is present, even if it is empty. */
    public boolean has(int field) {
        return fields.hasField(field);
    }

    /** An integer, an enum or a boolean. */
    public long number(int field) {
        List<Long> all = fields.getField(field).getVarintList();
        return all.isEmpty() ? 0 : all.getLast();
    }

    private ByteString last(int field) {
        List<ByteString> all = fields.getField(field).getLengthDelimitedList();
        return all.isEmpty() ? ByteString.EMPTY : all.getLast();
    }

    public byte[] bytes(int field) {
        return last(field).toByteArray();
    }

    public String text(int field) {
        return last(field).toStringUtf8();
    }

    /** A repeated field of strings. */
    public List<String> texts(int field) {
        return fields.getField(field).getLengthDelimitedList().stream()
                .map(ByteString::toStringUtf8)
                .toList();
    }

    public Message message(int field) throws IOException {
        return new Message(UnknownFieldSet.parseFrom(last(field)));
    }

    /** A repeated field of messages. */
    public List<Message> messages(int field) throws IOException {
        List<Message> all = new ArrayList<>();
        for (ByteString each : fields.getField(field).getLengthDelimitedList()) {
            all.add(new Message(UnknownFieldSet.parseFrom(each)));
        }
        return all;
    }

    /** A {@code map<string, string>}. */
    public Map<String, String> map(int field) throws IOException {
        Map<String, String> map = new LinkedHashMap<>();
        messages(field).forEach(entry -> map.put(entry.text(1), entry.text(2)));
        return map;
    }

    // ---- adding; each method returns this message

    public Message add(int field, long value) {
        UnknownFieldSet.Field number = UnknownFieldSet.Field.newBuilder().addVarint(value).build();
        fields = fields.toBuilder().mergeField(field, number).build();
        return this;
    }

    private Message add(int field, ByteString value) {
        fields = fields.toBuilder().mergeLengthDelimitedField(field, value).build();
        return this;
    }

    public Message add(int field, byte[] value) {
        return add(field, ByteString.copyFrom(value));
    }

    public Message add(int field, String value) {
        return add(field, ByteString.copyFromUtf8(value));
    }

    public Message add(int field, Message value) {
        return add(field, value.fields.toByteString());
    }

    /** Adds a {@code google.protobuf.Timestamp}. */
    public Message add(int field, Instant value) {
        return add(field, new Message().add(1, value.getEpochSecond()).add(2, value.getNano()));
    }

    /** Adds an entry to a {@code map<string, string>}. */
    public Message put(int field, String key, String value) {
        return add(field, new Message().add(1, key).add(2, value));
    }
}
