package io.queztl.api;

import io.queztl.api.spec.HealthCheckSpec;
import io.queztl.api.spec.VmSpec;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.CommandException;
import io.queztl.base.json.Json;
import io.queztl.base.json.RecordJson;
import io.queztl.linux.DescriptorSocket;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.OptionalInt;
import org.jspecify.annotations.Nullable;

/**
 * What the process with a waiting VM is told by the one that wants it.
 *
 * @param kind which of {@code PoolKey#kinds} it takes this for
 * @param spec the VM that it wants
 * @param health as {@code VmRunner#asking} takes it
 * @param output the file that gets the output if the VM is to be in the background; else null
 * @param vm id of the one that it is to be, which has never run; null for one that ends with its
 *     run
 */
public record LaunchRequest(
        String kind,
        VmSpec spec,
        @Nullable HealthCheckSpec health,
        @Nullable String output,
        @Nullable String vm) {
    private static final String KIND = "kind";
    private static final String SPEC = "spec";
    private static final String HEALTH = "health";
    private static final String OUTPUT = "output";
    private static final String VM = "vm";
    private static final int ANSWER_BYTES = 8;

    /**
     * What the process answers when the VM has ended, or has started in the background.
     *
     * @param reads whether it may still take what others could read, until it has ended
     */
    public static byte[] answer(int status, boolean reads) {
        return ByteBuffer.allocate(ANSWER_BYTES)
                .order(ByteOrder.nativeOrder())
                .putInt(status)
                .putInt(reads ? 1 : 0)
                .array();
    }

    /**
     * Waits for such an answer, and if need be until the process has ended.
     *
     * @return the status; empty if the process has gone away
     */
    public static OptionalInt status(DescriptorSocket there) throws IOException {
        DescriptorSocket.Message answer = there.receive();
        if (answer == null || answer.bytes().length != ANSWER_BYTES) {
            return OptionalInt.empty();
        }
        ByteBuffer numbers = ByteBuffer.wrap(answer.bytes()).order(ByteOrder.nativeOrder());
        int status = numbers.getInt();
        if (numbers.getInt() != 0) {
            there.receive();
        }
        return OptionalInt.of(status);
    }

    public byte[] bytes() {
        Map<String, @Nullable Object> members = new LinkedHashMap<>();
        members.put(KIND, kind);
        members.put(SPEC, VmSpecJson.write(spec));
        members.put(HEALTH, health == null ? null : RecordJson.PLAIN.write(health));
        members.put(OUTPUT, output);
        members.put(VM, vm);
        return Json.write(members).getBytes(StandardCharsets.UTF_8);
    }

    /**
     * Reads it.
     *
     * @throws IOException if it is none
     */
    public static LaunchRequest of(byte[] bytes) throws IOException {
        try {
            if (Json.parse(new String(bytes, StandardCharsets.UTF_8)) instanceof Map<?, ?> all) {
                return new LaunchRequest(
                        text(all, KIND),
                        VmSpecJson.read(text(all, SPEC), "what is wanted"),
                        all.get(HEALTH) instanceof Map<?, ?> order
                                ? RecordJson.PLAIN.read(HealthCheckSpec.class, order)
                                : null,
                        all.get(OUTPUT) == null ? null : text(all, OUTPUT),
                        all.get(VM) == null ? null : text(all, VM));
            }
        } catch (Json.SyntaxException
                | RecordJson.ShapeException
                | IllegalArgumentException
                | CommandException e) {
            throw new IOException(e);
        }
        throw new IOException("it is no object");
    }

    private static String text(Map<?, ?> members, String name) {
        Object value = members.get(name);
        if (value == null) {
            throw new IllegalArgumentException("there is no " + name);
        }
        return value.toString();
    }
}
