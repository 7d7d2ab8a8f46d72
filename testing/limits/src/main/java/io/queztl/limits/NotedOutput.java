package io.queztl.limits;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayOutputStream;
import java.io.OutputStream;
import java.io.PrintStream;

/** Passes on what tests print, such as their seeds, and adds it to the {@link Evidence}. */
final class NotedOutput extends OutputStream {
    private static final int MAX_LINE_BYTES = 64 << 10;

    private final PrintStream target;
    private final ByteArrayOutputStream line = new ByteArrayOutputStream();

    private NotedOutput(PrintStream target) {
        this.target = target;
    }

    static void install() {
        System.setOut(new PrintStream(new NotedOutput(System.out), true, UTF_8));
        System.setErr(new PrintStream(new NotedOutput(System.err), true, UTF_8));
    }

    @Override
    public void write(int value) {
        write(new byte[] {(byte) value}, 0, 1);
    }

    @Override
    public synchronized void write(byte[] bytes, int offset, int length) {
        line.write(bytes, offset, length);
        if (length > 0 && (bytes[offset + length - 1] == '\n' || line.size() > MAX_LINE_BYTES)) {
            String text = line.toString(UTF_8);
            line.reset();
            target.print(text);
            Evidence.note(text.stripTrailing());
        }
    }
}
