package io.queztl.store.vm;

import io.queztl.api.VmEvent;
import io.queztl.api.control.Follower;
import io.queztl.base.CommandException;
import io.queztl.base.json.Json;
import io.queztl.base.json.RecordJson;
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
import java.util.LinkedHashMap;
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

    private final Path root;

    VmJournal(Path root) {
        this.root = root;
    }

    /** Records an event. A failure is ignored, so that it does not fail the operation. */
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
            attributes.put("labels", vm.facts().labels());
            // A container records its image's name as the client wrote it.
            Path container = vm.folder().resolve("container.json");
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
        Path file = root.resolve(FILE);
        try {
            if (Files.exists(file) && Files.size(file) > LONG) {
                Files.move(file, root.resolve(EARLIER), StandardCopyOption.REPLACE_EXISTING);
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
        } catch (IOException e) {
            // The operation matters more than its event.
        }
    }

    /**
     * Passes on all recorded events, and then new ones.
     *
     * @param line receives each event as a line of JSON
     * @param more consulted between two polls
     */
    public void follow(Consumer<String> line, More more) throws IOException, InterruptedException {
        copy(root.resolve(EARLIER), 0, line);
        long at = 0;
        Object key = null;
        do {
            Path file = root.resolve(FILE);
            Object now = Files.exists(file) ? key(file) : null;
            if (key != null && !Objects.equals(now, key)) {
                copy(root.resolve(EARLIER), at, line);
                at = 0;
            }
            key = now;
            at = copy(file, at, line);
        } while (more.goOn());
    }

    /** Passes on the events from a time on, as lines of JSON. */
    public void follow(Instant from, Consumer<String> line, More more)
            throws IOException, InterruptedException {
        // Each line starts with its time.
        String first = "{\"time\":\"" + from;
        follow(
                each -> {
                    if (each.compareTo(first) >= 0) {
                        line.accept(each);
                    }
                },
                more);
    }

    /** Passes the events from a time on to a listener, for as long as the follower wants more. */
    public void watch(Instant from, Consumer<VmEvent> listener, Follower follower)
            throws IOException, InterruptedException {
        follow(
                from,
                line -> {
                    VmEvent event = parse(line);
                    if (event != null) {
                        listener.accept(event);
                    }
                },
                () -> {
                    boolean more = follower.wantsMore();
                    if (more) {
                        TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
                    }
                    return more;
                });
    }

    private static @Nullable VmEvent parse(String line) {
        try {
            return Json.parse(line) instanceof Map<?, ?> members
                    ? RecordJson.PLAIN.read(VmEvent.class, members)
                    : null;
        } catch (Json.SyntaxException | RecordJson.ShapeException e) {
            return null; // a partial line from a process that was killed
        }
    }

    /** Decides whether to poll for more events. */
    @FunctionalInterface
    public interface More {
        /** Waits a moment; returns false to stop. */
        boolean goOn() throws IOException, InterruptedException;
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
