package io.queztl.api;

import io.queztl.api.migration.TargetTask;
import io.queztl.api.spec.VmSpecJson;
import io.queztl.base.CommandException;
import io.queztl.base.ErrorCode;
import io.queztl.base.files.Home;
import io.queztl.base.json.Json;
import io.queztl.base.json.RecordJson;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The messages of the launch protocol as JSON: one line of ASCII each, without its line feed. */
public final class LaunchJson {
    private static final String VERSION = "version";
    private static final String VM = "vm";
    private static final String EVENT = "event";
    private static final String SOURCE = "the launch request";

    private LaunchJson() {}

    /** The components of a request beside its VM, for {@link RecordJson}. */
    public record Options(
            @Nullable String id,
            @Nullable String log,
            @Nullable Long parent,
            boolean quiet,
            @Nullable String pool,
            @Nullable TargetTask migration,
            @Nullable Boolean debug) {}

    /** Gives {@link RecordJson} the declared type from which it derives {@code kind}. */
    public record Envelope(LaunchEvent event) {}

    /** Encodes a request. */
    public static byte[] write(LaunchRequest request, Home home) {
        Path log = request.log();
        Map<String, @Nullable Object> members = new LinkedHashMap<>();
        members.put(VERSION, LaunchRequest.VERSION);
        members.put(VM, VmDefinitionJson.members(request.vm(), home));
        members.putAll(
                RecordJson.PLAIN.write(
                        new Options(
                                request.id(),
                                log == null ? null : log.toString(),
                                request.parent(),
                                request.quiet(),
                                request.pool(),
                                request.migration(),
                                request.debug() ? Boolean.TRUE : null)));
        return encode(members);
    }

    /**
     * Decodes a request.
     *
     * @throws CommandException if it is malformed, has another version, or defines no valid VM
     */
    public static LaunchRequest readRequest(byte[] bytes, Home home) {
        try {
            if (!(parse(bytes) instanceof Map<?, ?> members)) {
                throw malformed("it is not a JSON object");
            }
            if (!Long.valueOf(LaunchRequest.VERSION).equals(members.get(VERSION))) {
                throw new CommandException(
                        ErrorCode.HOST_FAILURE,
                        ("the launch request has version %s, but the installed Queztl reads version"
                                        + " %d; restart the daemon or program that sent it.")
                                .formatted(members.get(VERSION), LaunchRequest.VERSION));
            }
            if (!(members.get(VM) instanceof Map<?, ?> vm)) {
                throw malformed("'vm' must be an object");
            }
            Options options = RecordJson.PLAIN.read(Options.class, members);
            String log = options.log();
            return new LaunchRequest(
                    VmDefinitionJson.read(vm, SOURCE, home),
                    options.id(),
                    log == null ? null : Path.of(log),
                    options.parent(),
                    options.quiet(),
                    options.pool(),
                    options.migration(),
                    Boolean.TRUE.equals(options.debug()));
        } catch (Json.SyntaxException | RecordJson.ShapeException | IllegalArgumentException e) {
            throw malformed(e.getMessage());
        }
    }

    /** Encodes an event. */
    public static byte[] write(LaunchEvent event) {
        return encode(RecordJson.PLAIN.write(new Envelope(event)));
    }

    /** Decodes an event; null for anything else, such as a line that the JVM has printed. */
    public static @Nullable LaunchEvent readEvent(byte[] bytes) {
        try {
            return parse(bytes) instanceof Map<?, ?> members && members.containsKey(EVENT)
                    ? RecordJson.PLAIN.read(Envelope.class, members).event()
                    : null;
        } catch (Json.SyntaxException | RecordJson.ShapeException e) {
            return null;
        }
    }

    private static byte[] encode(Map<String, @Nullable Object> members) {
        return VmSpecJson.text(members).getBytes(StandardCharsets.US_ASCII);
    }

    private static @Nullable Object parse(byte[] bytes) throws Json.SyntaxException {
        return Json.parse(new String(bytes, StandardCharsets.UTF_8));
    }

    private static CommandException malformed(@Nullable String reason) {
        return new CommandException(
                ErrorCode.INTERNAL, "%s is malformed: %s.".formatted(SOURCE, reason));
    }
}
