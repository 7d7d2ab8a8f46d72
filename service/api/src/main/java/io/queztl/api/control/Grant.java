package io.queztl.api.control;

import static io.queztl.linux.AccessRules.CHANGE;
import static io.queztl.linux.AccessRules.CONNECT;
import static io.queztl.linux.AccessRules.KEEP;
import static io.queztl.linux.AccessRules.LISTEN;
import static io.queztl.linux.AccessRules.NEW;
import static io.queztl.linux.AccessRules.OWN;

import io.queztl.base.files.RuntimeFolder;
import io.queztl.base.json.Json;
import io.queztl.base.json.JsonObject;
import io.queztl.linux.AccessRules;
import io.queztl.linux.Log;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * What a confined runner may do only while a client waits for its answer. The client writes the
 * rules to a locked file, where the runner's broker finds them ({@code
 * docs/inside/confinement.md}).
 */
final class Grant implements AutoCloseable {
    /**
     * The commands that have {@link #rules}. Only these get a grant from a {@link RelayedRequest}.
     */
    static final List<String> COMMANDS =
            List.of(
                    "fork",
                    "disk copy",
                    "limit",
                    "size",
                    "network connect",
                    "network disconnect",
                    "disk attach",
                    "interface attach",
                    "device detach",
                    "publish",
                    "unpublish",
                    "migration send");

    private @Nullable Path file;
    private @Nullable FileChannel channel;

    /** Grants what a request needs. If that fails, a confined runner reports the refusal. */
    Grant(RuntimeFolder sockets, String vm, String command, Map<String, ?> arguments) {
        try {
            if (rules(sockets, vm, command, arguments) instanceof AccessRules rules) {
                rules.note(Json.write(Map.of("command", command, "arguments", arguments)));
                // A temporary file's random name would cost the start of SecureRandom.
                Path made =
                        Files.createDirectories(sockets.grants())
                                .resolve(vm + "-" + System.nanoTime());
                channel =
                        FileChannel.open(
                                made, StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE);
                file = made;
                channel.lock();
                channel.write(ByteBuffer.wrap(rules.encode()));
            }
        } catch (IOException | InvalidPathException e) {
            Log.debug(Grant.class, "a grant to a VM", e);
        }
    }

    private static @Nullable AccessRules rules(
            RuntimeFolder sockets, String vm, String command, Map<String, ?> arguments) {
        return switch (command) {
            case "fork" ->
                    to(sockets, vm)
                            .allowName(NEW, Path.of(String.valueOf(arguments.get("folder"))), "");
            case "disk copy" -> {
                String copy = String.valueOf(arguments.get("file"));
                yield to(sockets, vm)
                        .allowName(NEW, Path.of(copy), "")
                        .allowName(NEW, Path.of(copy.replaceFirst("\\.qcow2$", "")), ".base.*");
            }
            case "limit", "size", "network disconnect" ->
                    arguments.values().stream().anyMatch(Objects::nonNull)
                            ? toDescribe(sockets, vm)
                            : null;
            case "network connect" ->
                    toDescribe(sockets, vm)
                            .allow(
                                    CHANGE | CONNECT | LISTEN | KEEP,
                                    sockets.path().resolve("networks"),
                                    "*");
            case "disk attach", "interface attach", "device detach", "publish", "unpublish" ->
                    DeviceGrants.add(toDescribe(sockets, vm), sockets, command, arguments);
            // The source forwards late requests to the target, which has its name by then.
            case "migration send" ->
                    to(sockets, vm).allowName(CONNECT | KEEP, sockets.socket(vm), "");
            default -> null;
        };
    }

    /**
     * Returns the requests for which clients hold a grant to a VM. For another process than theirs.
     */
    static List<Operation<?>> held(RuntimeFolder sockets, String vm)
            throws IOException, ControlException {
        List<Operation<?>> requests = new ArrayList<>();
        try (DirectoryStream<Path> files = Files.newDirectoryStream(sockets.grants())) {
            for (Path file : files) {
                if (file.getFileName().toString().matches(Pattern.quote(vm) + "--?[0-9]+")) {
                    for (String note : notesIfHeld(file)) {
                        JsonObject request = ControlConnection.message(note);
                        requests.add(
                                Operations.read(
                                        request.requiredText("command"),
                                        request.object("arguments")));
                    }
                }
            }
        }
        return requests;
    }

    private static List<String> notesIfHeld(Path file) throws IOException {
        try (FileChannel grant = FileChannel.open(file)) {
            return grant.tryLock(0, Long.MAX_VALUE, true) == null
                    ? AccessRules.notes(Channels.newInputStream(grant).readAllBytes())
                    : List.of();
        } catch (NoSuchFileException e) {
            return List.of(); // It has just ended.
        }
    }

    /** The first rule names the socket, and so the runner. */
    private static AccessRules to(RuntimeFolder sockets, String vm) {
        return new AccessRules().allowName(OWN, sockets.socket(vm), "");
    }

    private static AccessRules toDescribe(RuntimeFolder sockets, String vm) {
        return to(sockets, vm).allow(AccessRules.ON_REQUEST, Path.of("/"));
    }

    @Override
    public void close() {
        try (FileChannel _ = channel) {
            if (file != null) {
                Files.deleteIfExists(file);
            }
        } catch (IOException e) {
            Log.debug(Grant.class, "a grant to a VM", e);
        }
    }
}
