package io.queztl.gpu.clang;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Deque;
import java.util.List;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * A request to a {@link CompilerServer}, or its reply: a queue of blocks. Both ends are of one
 * build, so it has no version. The methods that take from a malformed message throw unchecked
 * exceptions.
 */
final class BuildMessage {
    /** The first block of a request. */
    enum Action {
        COMPILE,
        PREPROCESS,
        LINK,
        LINK_LIBRARY
    }

    private static final int MAX_BLOCKS = 1 << 16;
    private static final int MAX_BYTES = 96 << 20;

    private final Deque<byte[]> blocks = new ArrayDeque<>();

    static BuildMessage read(DataInputStream in) throws IOException {
        BuildMessage message = new BuildMessage();
        int room = MAX_BYTES;
        for (int left = readCount(in, MAX_BLOCKS); left > 0; left--) {
            byte[] block = new byte[readCount(in, room)];
            in.readFully(block);
            room -= block.length;
            message.add(block);
        }
        return message;
    }

    private static int readCount(DataInputStream in, int limit) throws IOException {
        int count = in.readInt();
        if (count < 0 || count > limit) {
            throw new IOException("a message of the compiler is too large");
        }
        return count;
    }

    void write(DataOutputStream out) throws IOException {
        out.writeInt(blocks.size());
        for (byte[] block : blocks) {
            out.writeInt(block.length);
            out.write(block);
        }
        out.flush();
    }

    BuildMessage add(byte[] block) {
        blocks.add(block);
        return this;
    }

    BuildMessage add(String text) {
        return add(text.getBytes(UTF_8));
    }

    private BuildMessage add(Collection<String> texts) {
        add(Integer.toString(texts.size()));
        texts.forEach(this::add);
        return this;
    }

    BuildMessage add(Source source) {
        add(source.options().flags()).add(source.options().folders());
        add(source.folder()).add(source.text()).add(source.absent());
        source.files().forEach((path, content) -> add(path).add(content));
        return this;
    }

    BuildMessage add(Build build) {
        add(build.log()).add(build.code());
        build.needed().forEach(this::add);
        return this;
    }

    /** NUL separates texts in the keys of the cache, so a text with it could imitate several. */
    String takeText() {
        String text = new String(blocks.remove(), UTF_8);
        if (text.indexOf(0) >= 0) {
            throw new IllegalArgumentException("a path or an option contains NUL");
        }
        return text;
    }

    private List<String> takeTexts() {
        List<String> texts = new ArrayList<>();
        for (int left = Integer.parseInt(takeText()); left > 0; left--) {
            texts.add(takeText());
        }
        return texts;
    }

    Source takeSource() {
        Source source =
                new Source(
                        BuildOptions.checked(takeTexts(), takeTexts()),
                        Source.resolve("/", takeText()),
                        blocks.remove(),
                        new TreeMap<>(),
                        new TreeSet<>(takeTexts()));
        while (!blocks.isEmpty()) {
            source.files().put(Source.resolve("/", takeText()), blocks.remove());
        }
        return source;
    }

    Build takeBuild() {
        return new Build(
                new String(blocks.remove(), UTF_8),
                blocks.remove(),
                rest().stream().map(path -> new String(path, UTF_8)).toList());
    }

    List<byte[]> rest() {
        return List.copyOf(blocks);
    }
}
