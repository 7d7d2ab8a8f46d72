package io.queztl.store.vm;

import io.queztl.api.VmDetails;
import io.queztl.api.VmEvent;
import io.queztl.api.control.Follower;
import io.queztl.base.CommandException;
import io.queztl.base.json.FormatVersion;
import io.queztl.base.json.Json;
import io.queztl.base.json.RecordJson;
import io.queztl.linux.Log;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The events of a store's VMs, one JSON object per line, appended by the process that causes them.
 * A full file is rotated, and one earlier file is retained.
 */
public final class VmJournal {
    private static final String FILE = "events";
    private static final String EARLIER = "events.old";
    private static final long LONG = 1 << 20;
    private static final int POLL_MILLIS = 200;
    private static final int SHOWN_WARNINGS = 20;

    private final Path root;

    VmJournal(Path root) {
        this.root = root;
    }

    /** Records an event that has no exit status. */
    public void note(String event, StoredVm vm) {
        note(event, vm, null);
    }

    /** Records an event. A failure is a warning, and does not fail the operation. */
    void note(String event, StoredVm vm, @Nullable Integer status) {
        note(event, vm, status, attributes(vm));
    }

    /**
     * The labels and the image of a VM. Each event carries them, since the VM may be deleted by the
     * time that a client filters by them.
     */
    static Map<String, Object> attributes(StoredVm vm) {
        Map<String, Object> attributes = new LinkedHashMap<>();
        try {
            attributes.put("labels", vm.metadata().labels());
            // A container records its image's name as the client wrote it.
            Path container = vm.folder().resolve(StoredVm.CONTAINER);
            Object image =
                    Files.exists(container)
                            ? member(Json.parse(Files.readString(container)), "Image")
                            : member(
                                    member(Json.parse(Files.readString(vm.description())), "guest"),
                                    "image");
            if (image instanceof String name) {
                attributes.put("image", name);
            }
        } catch (IOException | Json.SyntaxException | CommandException e) {
            // The events of a damaged VM are recorded, too.
        }
        return attributes;
    }

    private static @Nullable Object member(@Nullable Object object, String name) {
        return object instanceof Map<?, ?> members ? members.get(name) : null;
    }

    /** Records an event with the {@link #attributes} that its VM had before. */
    void note(String event, StoredVm vm, @Nullable Integer status, Map<String, Object> attributes) {
        Map<String, Object> members = new LinkedHashMap<>();
        members.put("time", Instant.now().toString());
        members.put("event", event);
        members.put("id", vm.id());
        members.put("name", vm.title());
        if (status != null) {
            members.put("status", status);
        }
        members.putAll(attributes);
        append(members);
    }

    /** Records a warning about a VM. */
    void noteWarning(StoredVm vm, String message) {
        // A confined runner cannot rotate the file, and its guest may cause warnings for months.
        if (root.resolve(FILE).toFile().length() < 2 * LONG || rotate()) {
            Map<String, Object> attributes = attributes(vm);
            attributes.put("message", message);
            note(VmEvent.WARNING, vm, null, attributes);
        }
    }

    /** Records a warning about this node. */
    public void noteWarning(String message) {
        // Without labels, Docker's engine would look for a container.
        append(
                RecordJson.PLAIN.write(
                        new VmEvent(
                                Instant.now().toString(),
                                VmEvent.NODE_WARNING,
                                "",
                                "",
                                null,
                                Map.of(),
                                null,
                                null,
                                message)));
    }

    /** Returns the latest warnings about a VM, oldest first. */
    public List<VmDetails.Warning> warnings(StoredVm vm) {
        String sign = "\"event\":\"%s\",\"id\":\"%s\"".formatted(VmEvent.WARNING, vm.id());
        List<VmDetails.Warning> all = new ArrayList<>();
        Consumer<String> lines =
                line -> {
                    if (line.contains(sign)
                            && parse(line, Instant.EPOCH) instanceof VmEvent event
                            && event.message() instanceof String message) {
                        all.add(new VmDetails.Warning(event.time(), message));
                    }
                };
        try {
            copy(root.resolve(EARLIER), 0, lines);
            copy(root.resolve(FILE), 0, lines);
        } catch (IOException e) {
            Log.warn(VmJournal.class, "cannot read the events", e, "warnings may be missing");
        }
        return List.copyOf(all.subList(Math.max(0, all.size() - SHOWN_WARNINGS), all.size()));
    }

    /** Records an event of a group. */
    public void noteGroup(String event, String id, String name, String message) {
        append(
                RecordJson.PLAIN.write(
                        new VmEvent(
                                Instant.now().toString(),
                                VmEvent.GROUP + event,
                                id,
                                name,
                                null,
                                null,
                                null,
                                null,
                                message)));
    }

    private void append(Map<String, ?> members) {
        Path file = root.resolve(FILE);
        try {
            if (Files.exists(file) && Files.size(file) > LONG) {
                boolean _ = rotate();
            }
            try (FileChannel channel =
                    FileChannel.open(file, StandardOpenOption.CREATE, StandardOpenOption.APPEND)) {
                // One write, so that the lines of several processes do not interleave.
                int _ =
                        channel.write(
                                ByteBuffer.wrap(
                                        (Json.write(members) + "\n")
                                                .getBytes(StandardCharsets.UTF_8)));
            }
        } catch (NoSuchFileException e) {
            Log.debug(VmJournal.class, "an event of a store that does not exist", e);
        } catch (IOException e) {
            Log.warn(
                    VmJournal.class,
                    "cannot record an event",
                    e,
                    "'queztl events' lacks it; check the data folder's disk");
        }
    }

    /** A confined runner cannot do this, and leaves it to the next command. */
    private boolean rotate() {
        try {
            Files.move(
                    root.resolve(FILE), root.resolve(EARLIER), StandardCopyOption.REPLACE_EXISTING);
            return true;
        } catch (IOException e) {
            Log.debug(VmJournal.class, "the rotation of the events", e);
            return false;
        }
    }

    /** Passes the events from a time on to a listener, for as long as the follower wants more. */
    public void watch(Instant from, Consumer<VmEvent> listener, Follower follower)
            throws IOException, InterruptedException {
        // Each line starts with its time, so most old lines need not be parsed.
        String second =
                "{\"time\":\"" + from.truncatedTo(ChronoUnit.SECONDS).toString().replace("Z", "");
        Consumer<String> lines =
                line -> {
                    VmEvent event = line.compareTo(second) < 0 ? null : parse(line, from);
                    if (event != null) {
                        listener.accept(event);
                    }
                };
        copy(root.resolve(EARLIER), 0, lines);
        Path file = root.resolve(FILE);
        long at = 0;
        Object key = null;
        while (true) {
            Object now = key(file);
            if (key != null && !Objects.equals(now, key)) {
                copy(root.resolve(EARLIER), at, lines); // the file has been rotated
                at = 0;
            }
            key = now;
            at = copy(file, at, lines);
            if (!follower.wantsMore()) {
                return;
            }
            TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
        }
    }

    /**
     * Returns the event of a line; null if it is invalid, of a newer version, or earlier than
     * {@code from}.
     */
    private static @Nullable VmEvent parse(String line, Instant from) {
        try {
            if (!(Json.parse(line) instanceof Map<?, ?> members)
                    || FormatVersion.refusal(members) != null) {
                return null;
            }
            VmEvent event = RecordJson.PLAIN.read(VmEvent.class, members);
            return Instant.parse(event.time()).isBefore(from) ? null : event;
        } catch (Json.SyntaxException | RecordJson.ShapeException | DateTimeParseException e) {
            return null; // a partial line from a process that was killed
        }
    }

    private static @Nullable Object key(Path file) {
        try {
            return Files.getAttribute(file, "unix:ino");
        } catch (IOException e) {
            return null;
        }
    }

    /** Passes on whole lines from a position; returns where the next begins. */
    private static long copy(Path file, long from, Consumer<String> line) throws IOException {
        long at = from;
        try (FileChannel channel = FileChannel.open(file, StandardOpenOption.READ)) {
            channel.position(from);
            byte[] bytes = Channels.newInputStream(channel).readAllBytes();
            int start = 0;
            for (int i = 0; i < bytes.length; i++) {
                if (bytes[i] == '\n') {
                    line.accept(new String(bytes, start, i - start, StandardCharsets.UTF_8));
                    start = i + 1;
                }
            }
            at += start;
        } catch (NoSuchFileException e) {
            return 0;
        }
        return at;
    }
}
