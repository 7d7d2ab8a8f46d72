package io.queztl.vmm.migration;

import io.queztl.linux.Log;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;

/** The target's extensions, which the stream addresses by their position in the offer. */
final class TargetExtensions {
    private final FrameStream stream;
    private final Map<String, TargetExtension> byName = new LinkedHashMap<>();
    private List<String> offered = List.of();

    TargetExtensions(FrameStream stream) {
        this.stream = stream;
    }

    void add(TargetExtension extension) {
        if (byName.putIfAbsent(extension.name(), extension) != null) {
            throw new IllegalArgumentException("duplicate extension " + extension.name());
        }
    }

    Set<String> names() {
        return byName.keySet();
    }

    void offered(List<String> names) throws MigrationException {
        if (Set.copyOf(names).size() != names.size()) {
            throw MigrationException.malformed("an extension is offered twice");
        }
        offered = names;
    }

    void receive(FrameStream.Frame frame) throws IOException {
        int index = frame.payload().getInt();
        if (index < 0 || index >= offered.size()) {
            throw MigrationException.malformed("there is no extension " + index);
        }
        TargetExtension extension = byName.get(offered.get(index));
        if (extension == null) {
            throw new MigrationException(
                    "the target lacks the extension '%s'; it may run an older Queztl"
                            .formatted(offered.get(index)));
        }
        extension.receive(frame.rest());
    }

    /** Ends a phase for each extension, in the source's order. */
    void end(ExtensionPhase phase) throws IOException {
        for (int i = 0; i < offered.size(); i++) {
            int index = i;
            TargetExtension extension = byName.get(offered.get(i));
            if (extension != null) {
                extension.end(
                        phase,
                        reply ->
                                stream.write(
                                        FrameType.EXTENSION,
                                        FrameStream.fields().putInt(index),
                                        MemorySegment.ofArray(reply)));
            }
        }
    }

    /** Notifies all extensions, even if one of them throws. */
    void notifyEach(Consumer<TargetExtension> event) {
        for (TargetExtension extension : byName.values()) {
            try {
                event.accept(extension);
            } catch (RuntimeException e) {
                Log.warn(TargetExtensions.class, "migration: " + MigrationException.describe(e));
            }
        }
    }
}
